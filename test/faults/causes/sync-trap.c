/*
 * Stops the process just before a chosen fsync or fdatasync. Load it with LD_PRELOAD. Once the file named by
 * FAULT_SYNC_TRAP contains "N TEXT", the process stops at the Nth sync of a path that contains TEXT.
 * If FAULT_NO_SYNC is set, every sync succeeds without doing anything.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void stop_if_chosen(int fd) {
  static _Atomic int matches;
  FILE *trap = fopen(getenv("FAULT_SYNC_TRAP"), "re");
  if (trap == NULL) return;
  int chosen;
  char text[256], link[64], path[PATH_MAX] = "";
  int fields = fscanf(trap, "%d %255s", &chosen, text);
  fclose(trap);
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  if (fields != 2 || readlink(link, path, sizeof path - 1) < 0) return;
  if (strstr(path, text) != NULL && ++matches == chosen) raise(SIGSTOP);
}

static int sync_with(const char *name, int fd) {
  stop_if_chosen(fd);
  return getenv("FAULT_NO_SYNC") != NULL ? 0 : ((int (*)(int))dlsym(RTLD_NEXT, name))(fd);
}

int fsync(int fd) { return sync_with("fsync", fd); }

int fdatasync(int fd) { return sync_with("fdatasync", fd); }
