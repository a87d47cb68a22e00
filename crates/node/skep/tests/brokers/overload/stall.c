// Preloaded into a broker: its syncs wait while the file that STALL_FILE names exists. With
// STALL_WRITES, so do its positioned writes.
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static void stall(void) {
    while (access(getenv("STALL_FILE"), F_OK) == 0) usleep(10000);
}

int fsync(int descriptor) {
    stall();
    return syscall(SYS_fsync, descriptor);
}

int fdatasync(int descriptor) {
    stall();
    return syscall(SYS_fdatasync, descriptor);
}

ssize_t pwrite64(int descriptor, const void *bytes, size_t count, off64_t offset) {
    if (getenv("STALL_WRITES")) stall();
    return syscall(SYS_pwrite64, descriptor, bytes, count, offset);
}
