import type { Informers } from "#controllers/informers.ts";
import type { Answer } from "./answer.ts";

const byCaches = new WeakMap<Informers, Map<string, Answer>>();

/**
 * Answers for actions without a target that are decided and perhaps not stored yet, by the UIDs of the actions. The controllers that share
 * caches share these: a run that comes meanwhile must not take an action which is then told that there was none.
 */
export function answersWithoutTarget(informers: Informers): Map<string, Answer> {
  const answers = byCaches.get(informers) ?? new Map();
  byCaches.set(informers, answers);
  return answers;
}
