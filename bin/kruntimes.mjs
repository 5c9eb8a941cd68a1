#!/usr/bin/env node
// The single entry point for all server components: `kruntimes COMPONENT`.
import { launch } from "./launch.mjs";

await launch("kruntimes");
