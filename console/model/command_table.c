#include "console/model/command_table.h"

#include <string.h>

#include "console/model/text.h"

static const struct command table[] = {
    {"elect ", COMMAND_ELECT, 0, 1, "[TOPIC[:PARTITION]]",
     "elect the preferred leader, or those of a topic, or all", NULL},
    {"unclean-elect ", COMMAND_UNCLEAN, 1, 1, "TOPIC:PARTITION",
     "elect a leader that was not in the ISR: records are lost", "TOPIC-PARTITION"},
    {"reassign ", COMMAND_REASSIGN, 2, 2, "TOPIC:PARTITION BROKERS",
     "move its replicas: 2,3,1 with the preferred leader first; or cancel", NULL},
    {"reset-offsets ", COMMAND_RESET, 2, 3, "GROUP TO [TOPIC[:P]]",
     "to earliest, latest, an offset, +N, -N, a time as 2h (ago) or 14:30, @FILE, or none at all",
     NULL},
    {"evacuate ", COMMAND_EVACUATE, 1, 1, "BROKER",
     "take its leaders away before maintenance; no data moves", NULL},
    {"restore ", COMMAND_RESTORE, 1, 1, "BROKER", "give them back, as it was before", NULL},
    {"lead ", COMMAND_LEAD, 2, 2, "TOPIC:PARTITION BROKER",
     "make the broker the leader: it is put first of the replicas, and elected", NULL},
    {"drain ", COMMAND_PLACE, 1, 1, "BROKER", "move all its replicas to others", NULL},
    {"spread ", COMMAND_PLACE, 1, 1, "BROKER", "move its share of replicas to a new broker", NULL},
    {"balance leaders", COMMAND_PLACE, 1, 1, "", "let each broker lead as much", NULL},
    {"balance bytes", COMMAND_PLACE, 1, 1, "", "let each broker hold as much", NULL},
    {"throttle ", COMMAND_THROTTLE, 1, 1, "RATE|off",
     "bound the copying of replicas, to 20MB a second; off takes away what was left over", NULL},
    {"topic create ", COMMAND_OBJECT, 3, 4, "NAME PARTITIONS [REPLICAS]", "make a topic", NULL},
    {"topic grow ", COMMAND_OBJECT, 3, 3, "NAME PARTITIONS", "give it more partitions", "NAME"},
    {"topic replicas ", COMMAND_OBJECT, 3, 3, "NAME COUNT",
     "give each of its partitions so many replicas", NULL},
    {"topic delete ", COMMAND_OBJECT, 2, 2, "NAME", "delete it, records and all", "NAME"},
    {"config topic ", COMMAND_OBJECT, 3, 10, "NAME KEY[=VALUE]...",
     "change settings; KEY alone takes back what was set", "NAME if less is to be kept"},
    {"config broker ", COMMAND_OBJECT, 3, 10, "BROKER KEY[=VALUE]...", "the same of a broker",
     "BROKER if less is to be kept"},
    {"group delete ", COMMAND_OBJECT, 2, 2, "NAME",
     "delete a group without members and what it committed", "NAME"},
    {"unregister ", COMMAND_OBJECT, 1, 1, "BROKER", "let the cluster forget a broker that is down",
     "BROKER"},
    {"plans", COMMAND_PLANS, 0, 0, "", "list the changes made from here, the newest first", NULL},
    {"undo ", COMMAND_UNDO, 1, 1, "ID|last", "take a change back", NULL},
    {"resume ", COMMAND_RESUME, 1, 1, "ID|last", "go on with a change that was cut off", NULL},
    {"forget ", COMMAND_FORGET, 1, 1, "ID|last", "leave a change that was cut off as it stands",
     NULL},
    {"messages ", COMMAND_MESSAGES, 1, 2, "TOPIC:PARTITION [FROM]",
     "read records, from: earliest, latest, an offset, -N for the last N, 2h (ago), 14:30", NULL},
    {"topic ", COMMAND_OPEN, 1, 1, "NAME", "show its partitions", NULL},
    {"broker ", COMMAND_OPEN, 1, 1, "BROKER", "show the partitions that it holds", NULL},
    {"group ", COMMAND_OPEN, 1, 1, "NAME", "show its members and offsets", NULL},
    {"from ", COMMAND_FROM, 1, 1, "FROM", "of messages: begin there", NULL},
    {"at ", COMMAND_AT, 1, 1, "TIME", "how it was then: 20m (ago), or 02:40", NULL},
    {"write ", COMMAND_WRITE, 1, 1, "FILE", "write the rows into it: as text, .csv or .json", NULL},
    {"urp", COMMAND_URP, 0, 0, "", "partitions that lack replicas in the ISR", NULL},
    {"internal", COMMAND_INTERNAL, 0, 0, "", "show or hide internal topics", NULL},
    {"interval ", COMMAND_INTERVAL, 1, 1, "SECONDS", "ask the cluster so often", NULL},
    {"pause", COMMAND_PAUSE, 0, 0, "", "stop asking the cluster, or go on", NULL},
    {"refresh", COMMAND_REFRESH, 0, 0, "", "ask the cluster now", NULL},
    {"contexts", COMMAND_CONTEXTS, 0, 0, "", "the clusters of console.ini; Enter goes there", NULL},
    {"help", COMMAND_HELP, 0, 0, "", "this help", NULL},
    {"quit", COMMAND_QUIT, 0, 0, "", "leave", NULL},
};

const struct command *commands_table(int *count)
{
    *count = (int)(sizeof table / sizeof *table);
    return table;
}

bool commands_in_shell(const struct command *c)
{
    return c->id < COMMAND_MESSAGES;
}

bool commands_on_screens(const struct command *c)
{
    return c->id != COMMAND_PLANS;
}

static bool begins_with(const struct command *c, const char *word)
{
    size_t size = strlen(word);
    return strcspn(c->name, " ") == size && strncmp(c->name, word, size) == 0;
}

const struct command *commands_find(const char *word, const char *next)
{
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        const char *rest = strchr(table[i].name, ' ');
        size_t size = rest == NULL ? 0 : strcspn(rest + 1, " ");
        bool second = size == 0 || (strlen(next) == size && strncmp(rest + 1, next, size) == 0);
        if (begins_with(&table[i], word) && second) {
            return &table[i];
        }
    }
    return NULL;
}

bool commands_usage(const char *word, const char *next, struct err_text *text)
{
    char say[TEXT_MAX] = "";
    const struct command *only = commands_find(word, next);
    only = only != NULL && only->id == COMMAND_OPEN ? NULL : only;
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        const struct command *c = &table[i];
        if (only == NULL ? begins_with(c, word) && c->id != COMMAND_OPEN : c == only) {
            text_add(say, "%s%s%s", say[0] == '\0' ? "" : ", ", c->name, c->words);
        }
    }
    err_set(text, "say: %s", say);
    return say[0] != '\0';
}
