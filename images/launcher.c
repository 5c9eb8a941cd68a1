// Starts our Node with its own loader and libraries, so that the image around it may have any libc or none. Linked
// statically; a shell script would drop variables whose names no shell takes, such as spring.profiles.active.
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "launcher.h" // generated: NODE_ARGUMENTS, STEP_NODE_ARGUMENTS, KEPT_VARIABLES, KEPT_PREFIX

static const char *const node_arguments[] = {NODE_ARGUMENTS};
static const char *const step_node_arguments[] = {STEP_NODE_ARGUMENTS};
static const char *const kept_variables[] = {KEPT_VARIABLES};
#define COUNT(array) (sizeof(array) / sizeof(*(array)))

extern char **environ;

static void fail(const char *what) {
  perror(what);
  exit(127);
}

static char *joined(const char *first, const char *second) {
  char *text = malloc(strlen(first) + strlen(second) + 1);
  if (text == NULL) fail("kruntimes: memory");
  return strcat(strcpy(text, first), second);
}

// What the image sets for the loader and the Node of its own programs must not reach ours; the executor gives it back to
// what it starts.
static void set_aside(void) {
  for (char **entry = environ; *entry != NULL; entry++) {
    for (size_t i = 0; i < COUNT(kept_variables); i++) {
      size_t length = strlen(kept_variables[i]);
      if (strncmp(*entry, kept_variables[i], length) == 0 && (*entry)[length] == '=') {
        *entry = joined(KEPT_PREFIX, *entry);
        break;
      }
    }
  }
}

int main(int count, char **arguments) {
  char self[PATH_MAX + 1];
  ssize_t length = readlink("/proc/self/exe", self, PATH_MAX);
  if (length < 0) fail("kruntimes: /proc/self/exe");
  self[length] = '\0';
  const char *here = dirname(self);

  // The step runner of GitHub workflows has a separate build, which starts faster.
  int is_step = count > 1 && strcmp(arguments[1], "github-step") == 0;
  const char *const *options = is_step ? step_node_arguments : node_arguments;
  size_t option_count = is_step ? COUNT(step_node_arguments) : COUNT(node_arguments);

  char **command = calloc(5 + option_count + (size_t)count, sizeof(char *));
  if (command == NULL) fail("kruntimes: memory");
  size_t next = 0;
  command[next++] = joined(here, "/lib/ld.so");
  command[next++] = "--library-path";
  command[next++] = joined(here, "/lib");
  command[next++] = joined(here, "/node");
  for (size_t i = 0; i < option_count; i++) command[next++] = (char *)options[i];
  command[next++] = joined(here, is_step ? "/app/github-step/main.cjs" : "/app/kruntimes.mjs");
  for (int i = 1; i < count; i++) command[next++] = arguments[i];

  set_aside();
  execv(command[0], command);
  fail(command[0]);
}
