// Preloaded into a node, this library imitates a suspended machine: once the file $SUSPEND_FILE exists, the wall clock
// and CLOCK_BOOTTIME are eight seconds ahead, and CLOCK_MONOTONIC is not.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *time)
{
    int result = syscall(SYS_clock_gettime, clock, time);
    if ((clock == CLOCK_BOOTTIME || clock == CLOCK_REALTIME) && access(getenv("SUSPEND_FILE"), F_OK) == 0)
        time->tv_sec += 8;
    return result;
}

// .NET looks up imported functions in libc itself, which would bypass the function above.
void *dlsym(void *library, const char *name)
{
    void *(*original)(void *, const char *) = dlvsym(RTLD_NEXT, "dlsym", "GLIBC_2.34");
    return strcmp(name, "clock_gettime") == 0 ? (void *)clock_gettime : original(library, name);
}
