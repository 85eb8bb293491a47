/*
 * The first process of a guest. It obeys one command at a time on the second serial line:
 *
 *     run PROGRAM ARGUMENT...     waits for the program, and prints each of its lines as "output LINE"
 *     shell SCRIPT                does the same for a line of /bin/sh, if the guest has that
 *     start PROGRAM ARGUMENT...   prints "output PID"; the program's output goes to the console
 *     stop PID                    sends SIGTERM to a started program and its children, and waits for the program
 *     write PATH TEXT             replaces the contents of a file with one line
 *
 * Each answer ends with "exit STATUS". The laboratory's other programs report on the same serial line. All of them
 * write whole lines, which the terminal does not interleave.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#define MAX_LINE 1024
#define MAX_WORDS 32
#define CANNOT_RUN 127
#define SERIAL_DEVICE 0x0441 /* ttyS1 */
#define KMSG_DEVICE 0x010b
#define NULL_DEVICE 0x0103

static void open_serial_line(void)
{
    struct termios settings;

    mknod("/dev/null", S_IFCHR | 0666, NULL_DEVICE);
    mknod("/dev/kmsg", S_IFCHR | 0600, KMSG_DEVICE);
    mknod("/dev/ttyS1", S_IFCHR | 0600, SERIAL_DEVICE);
    dup2(open("/dev/ttyS1", O_RDWR | O_NOCTTY), STDIN_FILENO);
    dup2(STDIN_FILENO, STDOUT_FILENO);
    tcgetattr(STDIN_FILENO, &settings);
    settings.c_lflag = ICANON;
    settings.c_oflag = 0;
    cfsetospeed(&settings, B115200);
    tcsetattr(STDIN_FILENO, TCSANOW, &settings);
}

static char **split(char *command)
{
    static char *words[MAX_WORDS + 1];

    words[0] = strtok(command, " ");
    for (int i = 1; i < MAX_WORDS && words[i - 1]; i++)
        words[i] = strtok(NULL, " ");
    return words;
}

static pid_t spawn(char **words, int output)
{
    pid_t pid = fork();

    if (pid != 0)
        return pid;
    setsid();
    dup2(open("/dev/null", O_RDONLY), STDIN_FILENO);
    dup2(output, STDOUT_FILENO);
    dup2(output, STDERR_FILENO);
    execvp(words[0], words);
    _exit(CANNOT_RUN);
}

static int wait_for(pid_t pid)
{
    int status;

    return waitpid(pid, &status, 0) == pid && WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}

static int run(char **words)
{
    char line[MAX_LINE];
    int ends[2];
    FILE *output;
    pid_t pid;

    pipe(ends);
    /* A daemon that the program starts must not keep the pipe open. */
    fcntl(ends[1], F_SETFD, FD_CLOEXEC);
    pid = spawn(words, ends[1]);
    close(ends[1]);
    output = fdopen(ends[0], "r");
    while (fgets(line, sizeof line, output))
        printf("output %.*s\n", (int)strcspn(line, "\n"), line);
    fclose(output);
    return wait_for(pid);
}

static int start(char **words)
{
    printf("output %d\n", spawn(words, STDERR_FILENO));
    return 0;
}

static int stop(pid_t pid)
{
    return kill(-pid, SIGTERM) != 0 || waitpid(pid, NULL, 0) != pid;
}

static int write_file(char *arguments)
{
    FILE *file = fopen(strsep(&arguments, " "), "w");

    if (!file)
        return 1;
    fprintf(file, "%s\n", arguments);
    return fclose(file) != 0;
}

static int obey(char *line)
{
    const char *verb = strsep(&line, " ");

    if (strcmp(verb, "run") == 0)
        return run(split(line));
    if (strcmp(verb, "shell") == 0)
        return run((char *[]){"/bin/sh", "-c", line, NULL});
    if (strcmp(verb, "start") == 0)
        return start(split(line));
    if (strcmp(verb, "stop") == 0)
        return stop(atoi(line));
    return strcmp(verb, "write") == 0 ? write_file(line) : CANNOT_RUN;
}

int main(void)
{
    char line[MAX_LINE];

    /* Daemons become children of the first process, which has to reap them. */
    if (fork() != 0)
        for (;;)
            wait(NULL);
    open_serial_line();
    setvbuf(stdout, NULL, _IOLBF, 0);
    setenv("PATH", "/sbin:/bin:/usr/sbin:/usr/bin", 1);
    printf("exit %d\n", mount("proc", "/proc", "proc", 0, NULL) != 0);
    while (fgets(line, sizeof line, stdin)) {
        line[strcspn(line, "\n")] = '\0';
        printf("exit %d\n", obey(line));
    }
    return 1;
}
