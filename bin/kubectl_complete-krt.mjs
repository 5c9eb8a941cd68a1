#!/usr/bin/env node
// kubectl calls this program to complete `kubectl krt`. It passes the words typed so far, and the last word is
// unfinished.
import { launch } from "./launch.mjs";

await launch("kubectl_complete-krt");
