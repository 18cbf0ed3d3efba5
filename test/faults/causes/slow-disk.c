/*
 * Delays every fsync and fdatasync. Load it with LD_PRELOAD. The file named by FAULT_SYNC_DELAY contains the delay
 * in milliseconds. It is read for each call.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>

#include "sync-delay.h"

int fsync(int fd) {
  static int (*next)(int);
  if (next == NULL) next = (int (*)(int))dlsym(RTLD_NEXT, "fsync");
  delay_sync(getenv("FAULT_SYNC_DELAY"));
  return next(fd);
}

int fdatasync(int fd) {
  static int (*next)(int);
  if (next == NULL) next = (int (*)(int))dlsym(RTLD_NEXT, "fdatasync");
  delay_sync(getenv("FAULT_SYNC_DELAY"));
  return next(fd);
}
