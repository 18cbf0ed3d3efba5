#include <errno.h>
#include <stdio.h>
#include <time.h>

/* Sleeps for the number of milliseconds that the file contains. A missing file means no delay. */
static void delay_sync(const char *path) {
  FILE *file = path == NULL ? NULL : fopen(path, "re");
  if (file == NULL) return;
  long ms;
  if (fscanf(file, "%ld", &ms) != 1) ms = 0;
  fclose(file);
  struct timespec left = {ms / 1000, ms % 1000 * 1000000};
  while (ms > 0 && nanosleep(&left, &left) != 0 && errno == EINTR) {}
}
