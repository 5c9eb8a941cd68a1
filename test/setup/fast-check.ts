import fc from "fast-check";

/**
 * Property tests use a fixed seed, so that a failure comes from a change and not from chance. To explore more, run
 * `FAST_CHECK_SEED=$RANDOM npm test`.
 */
fc.configureGlobal({ ...fc.readConfigureGlobal(), seed: Number(process.env.FAST_CHECK_SEED ?? 20260101) });
