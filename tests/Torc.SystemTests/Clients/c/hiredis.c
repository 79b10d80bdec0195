/* The client matrix checks for hiredis. Reads one check name per line, and prints one answer per line. */
#include <hiredis/hiredis.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { KEYS = 300, SLOTS = 100, SPREAD = 20, COUNTERS = 50, PAGES_MAX = 1000, TEXT = 64 };

static redisContext *client;
static const char *name;
static int port;
static char keys[KEYS][TEXT];
static char values[KEYS][TEXT];

static int is_text(const redisReply *reply, const char *text) {
    return reply != NULL && reply->str != NULL && strcmp(reply->str, text) == 0;
}

/* Sends one command and prints its reply: a number, a text, how many items an array has, or "gone" for nil. */
static void print_reply(const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    redisReply *reply = redisvCommand(client, format, arguments);
    va_end(arguments);
    if (reply == NULL)
        printf("error: %s\n", client->errstr);
    else if (reply->type == REDIS_REPLY_INTEGER)
        printf("%lld\n", reply->integer);
    else if (reply->type == REDIS_REPLY_ARRAY)
        printf("%zu\n", reply->elements);
    else
        printf("%s%s\n", reply->type == REDIS_REPLY_ERROR ? "error: " : "", reply->str ? reply->str : "gone");
    freeReplyObject(reply);
}

/* Sends one command whose reply does not matter. */
static void call(const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    freeReplyObject(redisvCommand(client, format, arguments));
    va_end(arguments);
}

static void open_client(void) {
    if (client != NULL)
        redisFree(client);
    client = redisConnect("127.0.0.1", port);
    printf("%s\n", client->err ? client->errstr : "connected");
}

static void write_keys(void) {
    int correct = 0;
    for (int index = 0; index < KEYS; index++) {
        redisReply *reply = redisCommand(client, "SET %s %s", keys[index], values[index]);
        correct += is_text(reply, "OK");
        freeReplyObject(reply);
    }
    printf("%d\n", correct);
}

static void read_keys(void) {
    int correct = 0;
    for (int index = 0; index < KEYS; index++) {
        redisReply *reply = redisCommand(client, "GET %s", keys[index]);
        correct += is_text(reply, values[index]);
        freeReplyObject(reply);
    }
    printf("%d\n", correct);
}

/* Prints how many keys SCAN returned, and how many were distinct. A key's name ends with its index. */
static void scan(void) {
    char cursor[TEXT] = "0", seen[KEYS] = {0};
    int found = 0, distinct = 0, pages = 0;
    do {
        redisReply *reply = redisCommand(client, "SCAN %s COUNT 7", cursor);
        if (reply == NULL || reply->type != REDIS_REPLY_ARRAY)
            break;
        snprintf(cursor, sizeof cursor, "%s", reply->element[0]->str);
        for (size_t at = 0; at < reply->element[1]->elements; at++) {
            int index = atoi(strrchr(reply->element[1]->element[at]->str, ':') + 1);
            found++;
            distinct += !seen[index];
            seen[index] = 1;
        }
        freeReplyObject(reply);
    } while (strcmp(cursor, "0") != 0 && ++pages < PAGES_MAX);
    printf("%d %d\n", found, distinct);
}

/* Sends an MGET of `count` keys whose indexes are `step` apart, and prints the number of correct values. */
static void mget(int count, int step) {
    const char *arguments[SPREAD + 1] = {"MGET"};
    int correct = 0;
    for (int at = 0; at < count; at++)
        arguments[at + 1] = keys[at * step];
    redisReply *reply = redisCommandArgv(client, count + 1, arguments, NULL);
    for (int at = 0; reply != NULL && at < (int)reply->elements; at++)
        correct += is_text(reply->element[at], values[at * step]);
    freeReplyObject(reply);
    printf("%d\n", correct);
}

static void count_in_pipeline(const char *prefix) {
    int correct = 0;
    for (int index = 0; index < COUNTERS; index++) {
        redisAppendCommand(client, "SET %s:%s:%d %d", name, prefix, index, index);
        redisAppendCommand(client, "INCR %s:%s:%d", name, prefix, index);
    }
    for (int at = 0; at < 2 * COUNTERS; at++) {
        void *reply = NULL;
        if (redisGetReply(client, &reply) != REDIS_OK)
            break;
        correct += at % 2 == 1 && ((redisReply *)reply)->integer == at / 2 + 1;
        freeReplyObject(reply);
    }
    printf("%d\n", correct);
}

static void answer(const char *check) {
    if (strcmp(check, "connect") == 0) {
        open_client();
    } else if (strcmp(check, "write") == 0) {
        write_keys();
    } else if (strcmp(check, "read") == 0) {
        read_keys();
    } else if (strcmp(check, "dbsize") == 0) {
        print_reply("DBSIZE");
    } else if (strcmp(check, "scan") == 0) {
        scan();
    } else if (strcmp(check, "keys") == 0) {
        print_reply("KEYS matrix:*");
    } else if (strcmp(check, "mget") == 0) {
        mget(SPREAD, 1);
    } else if (strcmp(check, "mget-slot") == 0) {
        mget(KEYS / SLOTS, SLOTS);
    } else if (strcmp(check, "pipeline") == 0) {
        count_in_pipeline("pipeline");
    } else if (strcmp(check, "pipeline-slot") == 0) {
        count_in_pipeline("{pipeline}");
    } else if (strcmp(check, "expire") == 0) {
        call("SET %s:brief x PX 100", name);
        print_reply("SET %s:mortal x EX 100", name);
    } else if (strcmp(check, "ttl") == 0) {
        print_reply("TTL %s:mortal", name);
    } else if (strcmp(check, "gone") == 0) {
        usleep(200000);
        print_reply("GET %s:brief", name);
    } else if (strcmp(check, "error") == 0) {
        call("SET %s:word x", name);
        print_reply("INCR %s:word", name);
    } else if (strcmp(check, "flush") == 0) {
        call("FLUSHALL");
        print_reply("DBSIZE");
    } else {
        printf("no such check\n");
    }
}

int main(int count, char **arguments) {
    char line[TEXT];
    if (count < 4)
        return 2;
    name = arguments[2];
    port = atoi(arguments[3]);
    for (int index = 0; index < KEYS; index++) {
        snprintf(keys[index], TEXT, "matrix:{%d}:%d", index % SLOTS, index);
        snprintf(values[index], TEXT, "value of matrix:{%d}:%d", index % SLOTS, index);
    }
    while (fgets(line, sizeof line, stdin) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        answer(line);
        fflush(stdout);
    }
    return 0;
}
