/* watch PATH: prints "file TEXT" on the serial line whenever the file has changed, with blanks for its newlines. */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define PREFIX "file "
#define MAX_LINE 4096
#define PERIOD_MICROSECONDS 100000

int main(int argc, char **argv)
{
    static char line[MAX_LINE], previous[MAX_LINE];
    int laboratory = open("/dev/ttyS1", O_WRONLY | O_NOCTTY);

    for (;; usleep(PERIOD_MICROSECONDS)) {
        int file = open(argv[1], O_RDONLY);

        memset(line, 0, sizeof line);
        strcpy(line, PREFIX);
        read(file, line + strlen(PREFIX), sizeof line - sizeof PREFIX - 1);
        close(file);
        for (char *end = line; (end = strchr(end, '\n'));)
            *end = ' ';
        strcat(line, "\n");
        if (strcmp(line, previous) != 0)
            write(laboratory, line, strlen(line));
        strcpy(previous, line);
    }
}
