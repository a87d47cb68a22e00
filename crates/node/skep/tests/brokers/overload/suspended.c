/* While the file $SUSPENDED_FILE exists, the clocks that count a suspension are a day ahead. */
#define _GNU_SOURCE
#include <errno.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *now) {
    if (syscall(SYS_clock_gettime, clock, now) != 0) return -1;
    const int saved = errno;
    const int counts_it = clock == CLOCK_REALTIME || clock == CLOCK_BOOTTIME;
    if (counts_it && access(getenv("SUSPENDED_FILE"), F_OK) == 0) now->tv_sec += 24 * 60 * 60;
    errno = saved;
    return 0;
}
