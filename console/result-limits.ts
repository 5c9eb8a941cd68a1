/** The maximum number of runs in one request for job results. Even the longest names then fit in a URL. */
export const maxResultRuns = 25;
