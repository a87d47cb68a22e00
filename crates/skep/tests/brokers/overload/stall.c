// Preloaded into a broker: its syncs wait while the file that STALL_FILE names exists.
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static int stalled(long call, int descriptor) {
    while (access(getenv("STALL_FILE"), F_OK) == 0) usleep(10000);
    return syscall(call, descriptor);
}

int fsync(int descriptor) { return stalled(SYS_fsync, descriptor); }
int fdatasync(int descriptor) { return stalled(SYS_fdatasync, descriptor); }
