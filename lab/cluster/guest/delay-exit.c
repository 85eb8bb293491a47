// Keeps a process from exiting for a while, with its sockets open, as a kernel that waits for a disk does. A tracer that asks for exit
// events holds even a process that got SIGKILL, and lets go of it when the tracer ends.
// Usage: delay-exit PID hung|killed MILLISECONDS
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ptrace.h>

int main(int count, char **arguments) {
    pid_t pid = count == 4 ? atoi(arguments[1]) : 0;
    if (pid <= 1) {
        fprintf(stderr, "usage: delay-exit PID hung|killed MILLISECONDS\n");
        return 2;
    }
    // The stop comes first, because a signal to a traced process would stop only one of its threads.
    kill(pid, SIGSTOP);
    poll(NULL, 0, 10);
    long failed = ptrace(PTRACE_SEIZE, pid, NULL, PTRACE_O_TRACEEXIT);
    if (failed) {
        perror("delay-exit");
    } else {
        if (strcmp(arguments[2], "killed") == 0) kill(pid, SIGKILL);
        poll(NULL, 0, atoi(arguments[3]));
    }
    kill(pid, SIGCONT);
    return failed != 0;
}
