/* Counts ids: in memory, or with the argument `disk` by the length of a file. With `slow` it sleeps before each. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void field(const char *line, const char *name, char value[32]) {
    sscanf(strstr(line, name) + strlen(name), "%*[\": ]%31[^\",}]", value);
}

int main(int count, char **arguments) {
    char line[4096], src[32], dest[32], type[32], number[32];
    const char *how = arguments[count - 1];
    FILE *disk = fopen("ids", "a");
    long id = strcmp(how, "disk") ? 0 : ftell(disk);
    while (fgets(line, sizeof line, stdin)) {
        field(line, "src", src), field(line, "dest", dest), field(line, "type", type), field(line, "msg_id", number);
        if (!strcmp(how, "slow")) usleep(200000);
        fputc('.', disk), fflush(disk);
        printf("{\"src\":\"%s\",\"dest\":\"%s\",\"body\":{\"type\":\"%s_ok\",\"in_reply_to\":%s,\"id\":\"%s-%ld\"}}\n",
               dest, src, type, number, dest, id++);
        fflush(stdout);
    }
}
