// Preloaded into every process of the sweep. Before a program starts, the laboratory decides whether it runs, or what
// it answers instead. Ringbridge also gets clocks that the laboratory can advance, so that no timeout takes real time.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

enum { LOST = 125, SLICE_MILLISECONDS = 30, SHORTEST_WAIT_MICROSECONDS = 500000 };
// As `Mode` in calls.py.
enum { ANSWER, RUN, RUN_SILENTLY };

// The seconds to add to the wall clock and to the monotonic one. Null in other programs than Ringbridge.
static volatile int64_t *offsets;

// Each network namespace has its own abstract sockets, so the address also tells the laboratory the host.
static FILE *begin_call(const char *path) {
    struct sockaddr_un address = {AF_UNIX, "\0sweep"};
    int number = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (connect(number, (struct sockaddr *)&address, offsetof(struct sockaddr_un, sun_path) + sizeof "sweep")) {
        _exit(LOST);
    }
    FILE *call = fdopen(number, "r+");
    fprintf(call, "%s%c%s", path, 0, getenv("CIB_file") ?: "");
    return call;
}

static void print_field(FILE *call, int target) {
    char *text = NULL;
    size_t size = 0;
    if (getdelim(&text, &size, 0, call) > 1) dprintf(target, "%s", text);
    free(text);
}

static void end_call(FILE *call) {
    fflush(call);
    shutdown(fileno(call), SHUT_WR);
    int mode = fgetc(call);
    int status = fgetc(call);
    if (status == EOF) _exit(LOST);
    print_field(call, STDERR_FILENO);
    print_field(call, STDOUT_FILENO);
    fclose(call);
    if (mode == ANSWER) _exit(status);
    if (mode == RUN_SILENTLY) {
        int null = open("/dev/null", O_WRONLY | O_CLOEXEC);
        dup2(null, STDOUT_FILENO);
        dup2(null, STDERR_FILENO);
    }
}

// A node's /proc is a plain directory, so that the model can write the kernel's files.
static void list_process(void) {
    char real[32];
    snprintf(real, sizeof real, "/real/proc/%d", getpid());
    symlink(real, real + strlen("/real"));
}

ssize_t readlink(const char *path, char *target, size_t size) {
    if (!strcmp(path, "/proc/self")) return snprintf(target, size, "%d", getpid());
    return readlinkat(AT_FDCWD, path, target, size);
}

__attribute__((constructor)) static void start(int count, char **words) {
    const char *path = (const char *)getauxval(AT_EXECFN);
    list_process();
    pthread_atfork(NULL, NULL, list_process);
    FILE *call = begin_call(path);
    int is_script = count > 1 && !strcmp(words[1], path);
    for (int index = 1 + is_script; index < count; index++) fprintf(call, "%c%s", 0, words[index]);
    // A fence agent reads its arguments from standard input.
    if (strstr(path, "/fence_") && count == 1 + is_script) {
        fputc(0, call);
        for (int next; (next = getchar()) != EOF;) fputc(next == '\n' ? 0 : next, call);
    }
    end_call(call);
    if (strcmp(basename(path), "ringbridge")) return;
    int file = open(getenv("SWEEP_CLOCKS") ?: "/real/clocks", O_RDONLY);
    offsets = mmap(NULL, 2 * sizeof *offsets, PROT_READ, MAP_SHARED, file, 0);
    if (offsets == MAP_FAILED) _exit(LOST);
    close(file);
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    static int (*real)(clockid_t, struct timespec *);
    if (!real) real = dlsym(RTLD_NEXT, "clock_gettime");
    int result = real(clock, time);
    if (offsets && (clock == CLOCK_REALTIME || clock == CLOCK_MONOTONIC)) time->tv_sec += offsets[clock];
    return result;
}

static int64_t milliseconds(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

int poll(struct pollfd *files, nfds_t count, int timeout) {
    if (timeout < 0) return ppoll(files, count, NULL, NULL);
    int64_t end = milliseconds() + timeout;
    int slice = offsets && timeout > SLICE_MILLISECONDS ? SLICE_MILLISECONDS : timeout;
    int result;
    do {
        result = ppoll(files, count, &(struct timespec){slice / 1000, slice % 1000 * 1000000}, NULL);
    } while (!result && milliseconds() < end);
    return result;
}

// The driver sleeps between two looks at a gate.
int usleep(useconds_t length) {
    if (!offsets || length < SHORTEST_WAIT_MICROSECONDS || gettid() != getpid()) {
        return nanosleep(&(struct timespec){length / 1000000, length % 1000000 * 1000}, NULL);
    }
    end_call(begin_call("usleep"));
    return 0;
}
