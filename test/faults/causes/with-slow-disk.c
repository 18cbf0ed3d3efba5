/*
 * usage: with-slow-disk FILE PROGRAM [ARGUMENT ...]
 *
 * Like slow-disk.c, but also works for programs that do not use the C library, such as etcd. A seccomp filter holds
 * each fsync and fdatasync of PROGRAM until a child process has waited for the delay in FILE. PROGRAM keeps the
 * process ID of this command. Needs Linux 5.19.
 */
#define _GNU_SOURCE
#include <err.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <signal.h>
#include <stddef.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "sync-delay.h"

#define MAX_CONCURRENT_SYNCS 16

static int listener;

static void *release_syncs(void *file) {
  for (;;) {
    struct seccomp_notif call = {0};
    if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) != 0) {
      if (errno == EINTR || errno == ENOENT) continue;
      err(1, "cannot receive a system call");
    }
    delay_sync(file);
    struct seccomp_notif_resp response = {.id = call.id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
    ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
  }
}

int main(int count, char **args) {
  if (count < 3) errx(2, "usage: with-slow-disk FILE PROGRAM [ARGUMENT ...]");
  struct sock_filter rules[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 2, 0),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
  };
  struct sock_fprog filter = {sizeof rules / sizeof *rules, rules};
  /* Without the second flag, each signal of Go's scheduler would restart the delay. */
  int flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV;
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  listener = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &filter);
  if (listener < 0) err(1, "cannot install a seccomp filter");

  pid_t program = getpid();
  pid_t child = fork();
  if (child < 0) err(1, "cannot fork");
  if (child > 0) {
    execvp(args[2], args + 2);
    err(1, "cannot run %s", args[2]);
  }
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != program) return 0;
  pthread_t thread;
  for (int i = 1; i < MAX_CONCURRENT_SYNCS; i++) pthread_create(&thread, NULL, release_syncs, args[1]);
  release_syncs(args[1]);
}
