// Starts our Node with its own loader and libraries, so that the image around it may have any libc or none. Linked
// statically; a shell script would drop variables whose names no shell takes, such as spring.profiles.active.
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/capability.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "launcher.h" // generated: NODE_ARGUMENTS, STEP_NODE_ARGUMENTS, KEPT_VARIABLES, KEPT_PREFIX, EXECUTOR_FILES, INCOMPLETE_MARKER

static const char *const node_arguments[] = {NODE_ARGUMENTS};
static const char *const step_node_arguments[] = {STEP_NODE_ARGUMENTS};
static const char *const kept_variables[] = {KEPT_VARIABLES};
static const char *const executor_files[] = {EXECUTOR_FILES};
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

// The agent's container may still be copying Node and the programs.
static void wait_for_copy(const char *here) {
  const char *marker = joined(here, "/" INCOMPLETE_MARKER);
  for (int waited_ms = 0; access(marker, F_OK) == 0;) {
    if (waited_ms >= 120 * 1000) {
      fputs("kruntimes: the executor was not copied into this Pod within 2 minutes; check that the node has 120 MB of "
            "free disk space, and that the container runtimed is running\n",
            stderr);
      exit(127);
    }
    // Under gVisor, frequent checks would take the CPU away from the copy.
    int pause_ms = 5 + waited_ms / 10;
    if (pause_ms > 900) pause_ms = 900;
    usleep(pause_ms * 1000);
    waited_ms += pause_ms;
  }
}

// Copies a file or a directory, and returns whether that succeeded. `name` begins with a slash.
static int copy(const char *from, const char *to, const char *name) {
  struct stat source;
  if (stat(joined(from, name), &source) != 0) return 0;
  if (S_ISDIR(source.st_mode)) {
    DIR *entries = mkdir(joined(to, name), 0755) == 0 ? opendir(joined(from, name)) : NULL;
    if (entries == NULL) return 0;
    for (struct dirent *entry; errno = 0, (entry = readdir(entries)) != NULL;) {
      if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0) continue;
      if (!copy(from, to, joined(joined(name, "/"), entry->d_name))) return 0;
    }
    return errno == 0 && closedir(entries) == 0;
  }
  int in = open(joined(from, name), O_RDONLY | O_CLOEXEC);
  int out = open(joined(to, name), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, source.st_mode & 0555);
  ssize_t sent = -1;
  while (in >= 0 && out >= 0 && (sent = sendfile(out, in, NULL, 1 << 30)) > 0) continue;
  return sent == 0 && close(in) == 0 && close(out) == 0;
}

static int copy_rest(const char *here, const char *target) {
  if (mkdir(joined(target, "/app"), 0755) != 0) return 0;
  for (size_t i = 0; i < COUNT(executor_files); i++) {
    if (!copy(here, target, joined("/", executor_files[i]))) return 0;
  }
  return unlink(joined(target, "/" INCOMPLETE_MARKER)) == 0;
}

// Copies the command of the user's container and ends the hook, so that the kubelet can start that container while the rest is
// copied. Returns 1 in the background process. Returns 0 in any unusual case, such as an earlier copy or little free space. Node
// then copies everything in the foreground, where it can report an error.
static int inject_in_background(const char *here, const char *target) {
  struct statvfs volume;
  if (statvfs(target, &volume) != 0 || volume.f_bavail * volume.f_frsize < 512 << 20) return 0;
  if (access(joined(target, "/tini"), F_OK) == 0) return 0;
  if (close(open(joined(target, "/" INCOMPLETE_MARKER), O_WRONLY | O_CREAT, 0644)) != 0) return 0;
  if (!copy(here, target, "/tini") || !copy(here, target, "/kruntimes")) return 0;
  int null = open("/dev/null", O_RDWR | O_CLOEXEC);
  pid_t child = null < 0 ? -1 : fork();
  if (child < 0) return 0;
  if (child > 0) exit(0);
  // A hook lasts until its output is closed.
  setsid();
  for (int stream = 0; stream <= 2; stream++) dup2(null, stream);
  return 1;
}

// The kubelet would create a missing subPath as root, and Git and tar need a directory that belongs to the user.
static void create_user_workspace(void) {
  const char *path = getenv("KRUNTIMES_USER_WORKSPACE");
  if (path != NULL && mkdir(path, 0755) != 0 && errno != EEXIST) fail(path);
}

// In a Pod that allows sudo, the container starts as root, because Kubernetes gives capabilities to no other user. This switches to the
// Pod's user. The executor can then still stop root's processes, and the agent can still read and delete root's files.
static void switch_user(int is_executor) {
  const char *text = getenv("KRUNTIMES_USER");
  uid_t user = text == NULL ? 0 : (uid_t)strtoul(text, NULL, 10);
  unsetenv("KRUNTIMES_USER");
  if (user == 0 || getuid() != 0) return;
  unsigned kept = is_executor ? 1u << CAP_KILL : 1u << CAP_DAC_OVERRIDE | 1u << CAP_FOWNER;
  struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
  struct __user_cap_data_struct sets[2] = {{kept, kept, kept}, {0, 0, 0}};
  if (prctl(PR_SET_KEEPCAPS, 1) != 0 || setuid(user) != 0 || syscall(SYS_capset, &header, sets) != 0)
    fail("kruntimes: isolatedPods.allowSudo: cannot switch to the Pod's user");
  for (int capability = 0; capability < 32; capability++) {
    if ((kept >> capability & 1) != 0 && prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, capability, 0, 0) != 0)
      fail("kruntimes: isolatedPods.allowSudo needs a container runtime with ambient capabilities");
  }
}

// The kubeconfig of a step's identity runs this as its credential plugin, because an image need not have cat.
static int print_file(const char *path) {
  FILE *file = fopen(path, "r");
  if (file == NULL) fail(path);
  for (int byte = getc(file); byte != EOF; byte = getc(file)) putchar(byte);
  if (ferror(file) || fflush(stdout) != 0) fail(path);
  return 0;
}

int main(int count, char **arguments) {
  if (count == 3 && strcmp(arguments[1], "print") == 0) return print_file(arguments[2]);
  char self[PATH_MAX + 1];
  ssize_t length = readlink("/proc/self/exe", self, PATH_MAX);
  if (length < 0) fail("kruntimes: /proc/self/exe");
  self[length] = '\0';
  const char *here = dirname(self);
  switch_user(count > 1 && strcmp(arguments[1], "executor") == 0);
  wait_for_copy(here);

  // The step runner of GitHub workflows has a separate build, which starts faster.
  int is_step = count > 1 && strcmp(arguments[1], "github-step") == 0;
  const char *const *options = is_step ? step_node_arguments : node_arguments;
  size_t option_count = is_step ? COUNT(step_node_arguments) : COUNT(node_arguments);

  char **command = calloc(7 + option_count + (size_t)count, sizeof(char *));
  if (command == NULL) fail("kruntimes: memory");
  size_t next = 0;
  command[next++] = joined(here, "/lib/ld.so");
  command[next++] = "--library-path";
  command[next++] = joined(here, "/lib");
  command[next++] = joined(here, "/node");
  for (size_t i = 0; i < option_count; i++) command[next++] = (char *)options[i];
  // The agent needs the larger heap that the entry point of the image gives it.
  int is_agent = count > 1 && strcmp(arguments[1], "agent") == 0;
  if (is_agent) command[next++] = "--max-semi-space-size=16";
  command[next++] = joined(here, is_step ? "/app/github-step/main.cjs" : "/app/kruntimes.cjs");
  for (int i = 1; i < count; i++) command[next++] = arguments[i];
  int is_inject = count == 3 && strcmp(arguments[1], "inject") == 0 && strncmp(arguments[2], "--target=", 9) == 0;
  if (is_inject) create_user_workspace();
  if (is_inject && inject_in_background(here, arguments[2] + 9)) {
    if (copy_rest(here, arguments[2] + 9)) return 0;
    command[next++] = "--part=rest"; // Node retries until the copy succeeds
  }

  // The agent runs in the kruntimes image, where NODE_EXTRA_CA_CERTS is meant for it.
  if (!is_agent) set_aside();
  execv(command[0], command);
  fail(command[0]);
}
