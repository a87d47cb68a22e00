/* While the file $AHEAD_FILE exists, the system clock is a year ahead. */
#define _GNU_SOURCE
#include <errno.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *now) {
    if (syscall(SYS_clock_gettime, clock, now) != 0) return -1;
    const int saved = errno;
    if (clock == CLOCK_REALTIME && access(getenv("AHEAD_FILE"), F_OK) == 0) now->tv_sec += 365 * 24 * 60 * 60;
    errno = saved;
    return 0;
}
