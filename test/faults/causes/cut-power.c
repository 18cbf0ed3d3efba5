/*
 * Usage: cut-power MOUNT_POINT IMAGE SEED PERCENT COMMIT
 *
 * Shuts down a loop-mounted ext4 or XFS file system without flushing it. Before that, it writes PERCENT of the unsynced
 * pages to the disk, and commits the journal if COMMIT is 1. It refuses a file system that is not stored in IMAGE.
 */
#define _GNU_SOURCE
#include <err.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

/* EXT4_IOC_SHUTDOWN and XFS_IOC_GOINGDOWN have the same number and flags. */
#define SHUTDOWN _IOR('X', 125, unsigned)
#define NO_LOG_FLUSH 2
#define PAGE 4096

static int percent;

/* Checks the descriptor that receives the ioctl, so that a concurrent unmount cannot change the target. */
static void require_image(int root, const char *image) {
  struct stat status;
  if (fstat(root, &status) != 0) err(1, "fstat");
  char path[PATH_MAX], backing[PATH_MAX];
  snprintf(path, sizeof path, "/sys/dev/block/%u:%u/loop/backing_file", major(status.st_dev), minor(status.st_dev));
  FILE *file = fopen(path, "r");
  if (file == NULL || fgets(backing, sizeof backing, file) == NULL) errx(1, "the file system is not on a loop device");
  fclose(file);
  backing[strcspn(backing, "\n")] = '\0';
  if (strcmp(backing, image) != 0) errx(1, "the file system is stored in %s, not in %s", backing, image);
}

static int write_some_pages(const char *path, const struct stat *status, int type, struct FTW *position) {
  if (type != FTW_F || !S_ISREG(status->st_mode)) return 0;
  int fd = open(path, O_RDONLY);
  if (fd < 0) err(1, "open %s", path);
  unsigned flags = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
  for (off_t offset = 0; offset < status->st_size; offset += PAGE) {
    if (random() % 100 < percent && sync_file_range(fd, offset, PAGE, flags) != 0) err(1, "write %s", path);
  }
  return close(fd);
}

/* The fsync of an unrelated file makes all names and sizes durable, but not the contents of other files. */
static void commit_journal(int root) {
  int fd = openat(root, ".", O_TMPFILE | O_WRONLY, 0600);
  if (fd < 0 || ftruncate(fd, 1) != 0 || fsync(fd) != 0) err(1, "commit the journal");
}

int main(int argc, char **argv) {
  if (argc != 6) errx(2, "usage: cut-power MOUNT_POINT IMAGE SEED PERCENT COMMIT");
  int root = open(argv[1], O_RDONLY | O_DIRECTORY);
  if (root < 0) err(1, "open %s", argv[1]);
  require_image(root, argv[2]);
  srandom(atoi(argv[3]));
  percent = atoi(argv[4]);
  if (nftw(argv[1], write_some_pages, 16, FTW_MOUNT | FTW_PHYS) != 0) err(1, "list %s", argv[1]);
  if (atoi(argv[5]) == 1) commit_journal(root);
  unsigned flags = NO_LOG_FLUSH;
  if (ioctl(root, SHUTDOWN, &flags) != 0) err(1, "shut down %s", argv[1]);
  return 0;
}
