#include "console/model/command_table.h"

#include <string.h>

#include "console/model/text_format.h"

static const struct command table[] = {
    {"elect ", COMMAND_ELECT, 0, 1, "[TOPIC[:PARTITION]]",
     "elect preferred leaders for a partition, a topic or the whole cluster", NULL},
    {"unclean-elect ", COMMAND_UNCLEAN, 1, 1, "TOPIC:PARTITION",
     "elect a leader from outside the ISR; records may be lost", "TOPIC-PARTITION"},
    {"reassign ", COMMAND_REASSIGN, 2, 2, "TOPIC:PARTITION BROKERS",
     "reassign replicas; BROKERS is a list such as 2,3,1 (preferred leader first), or cancel",
     NULL},
    {"reset-offsets ", COMMAND_RESET, 2, 3, "GROUP TO [TOPIC[:P]]",
     "reset a group's committed offsets. TO is earliest, latest, an offset, a shift (+N or -N), a "
     "time such as 14:30 or 2h (ago), @FILE to read offsets from a CSV file, or none to delete the "
     "offsets",
     NULL},
    {"evacuate ", COMMAND_EVACUATE, 1, 1, "BROKER",
     "move leadership off a broker without moving data", NULL},
    {"restore ", COMMAND_RESTORE, 1, 1, "BROKER",
     "move partition leadership back to an evacuated broker", NULL},
    {"lead ", COMMAND_LEAD, 2, 2, "TOPIC:PARTITION BROKER",
     "make a broker the preferred leader of a partition and elect it", NULL},
    {"drain ", COMMAND_REBALANCE, 1, 1, "BROKER", "move all replicas off a broker", NULL},
    {"spread ", COMMAND_REBALANCE, 1, 1, "BROKER",
     "move replicas to a new broker until it has an even share", NULL},
    {"balance leaders", COMMAND_REBALANCE, 1, 1, "", "even out partition leaders across brokers",
     NULL},
    {"balance bytes", COMMAND_REBALANCE, 1, 1, "",
     "move replicas to even out disk usage across brokers", NULL},
    {"throttle ", COMMAND_THROTTLE, 1, 1, "RATE|off",
     "limit replication to RATE per second (for example 20MB); off removes all throttles", NULL},
    {"topic create ", COMMAND_RESOURCE, 3, 4, "NAME PARTITIONS [REPLICAS]", "create a topic", NULL},
    {"topic grow ", COMMAND_RESOURCE, 3, 3, "NAME PARTITIONS", "increase a topic's partition count",
     "NAME"},
    {"topic replicas ", COMMAND_RESOURCE, 3, 3, "NAME COUNT", "change a topic's replication factor",
     NULL},
    {"topic delete ", COMMAND_RESOURCE, 2, 2, "NAME", "delete a topic and all its records", "NAME"},
    {"config topic ", COMMAND_RESOURCE, 3, 10, "NAME KEY[=VALUE]...",
     "change topic settings; KEY without a value removes the override",
     "NAME when reducing retention"},
    {"config broker ", COMMAND_RESOURCE, 3, 10, "BROKER KEY[=VALUE]...",
     "change broker settings; KEY without a value removes the override",
     "BROKER when reducing retention"},
    {"group delete ", COMMAND_RESOURCE, 2, 2, "NAME",
     "delete an empty group and its committed offsets", "NAME"},
    {"unregister ", COMMAND_RESOURCE, 1, 1, "BROKER", "remove the registration of a stopped broker",
     "BROKER"},
    {"plans", COMMAND_PLANS, 0, 0, "",
     "list the cluster changes made from this machine, newest first", NULL},
    {"undo ", COMMAND_UNDO, 1, 1, "ID|last", "undo a change", NULL},
    {"resume ", COMMAND_RESUME, 1, 1, "ID|last", "resume an interrupted change", NULL},
    {"forget ", COMMAND_FORGET, 1, 1, "ID|last", "dismiss an interrupted change without undoing it",
     NULL},
    {"messages ", COMMAND_MESSAGES, 1, 2, "TOPIC:PARTITION [FROM]",
     "show a partition's records. FROM is earliest, latest, an offset, -N for the last N records, "
     "or a time such as 14:30 or 2h (ago)",
     NULL},
    {"topic ", COMMAND_OPEN, 1, 1, "NAME", "show a topic's partitions", NULL},
    {"broker ", COMMAND_OPEN, 1, 1, "BROKER", "show the partitions hosted on a broker", NULL},
    {"group ", COMMAND_OPEN, 1, 1, "NAME", "show a group's members and offsets", NULL},
    {"from ", COMMAND_FROM, 1, 1, "FROM", "show messages starting at this offset or time", NULL},
    {"at ", COMMAND_AT, 1, 1, "TIME",
     "show the cluster as it was at TIME, such as 02:40 or 20m (ago)", NULL},
    {"write ", COMMAND_WRITE, 1, 1, "FILE", "export the rows as text, .csv or .json", NULL},
    {"urp", COMMAND_URP, 0, 0, "", "show under-replicated partitions", NULL},
    {"internal", COMMAND_INTERNAL, 0, 0, "", "show or hide internal topics", NULL},
    {"interval ", COMMAND_INTERVAL, 1, 1, "SECONDS", "set the refresh interval", NULL},
    {"pause", COMMAND_PAUSE, 0, 0, "", "pause or resume automatic refresh", NULL},
    {"refresh", COMMAND_REFRESH, 0, 0, "", "refresh now", NULL},
    {"contexts", COMMAND_CONTEXTS, 0, 0, "", "list and switch between the clusters in console.ini",
     NULL},
    {"help", COMMAND_HELP, 0, 0, "", "show this help", NULL},
    {"quit", COMMAND_QUIT, 0, 0, "", "quit the console", NULL},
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

bool commands_in_prompt(const struct command *c)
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
    char usage[TEXT_MAX] = "";
    const struct command *match = commands_find(word, next);
    match = match != NULL && match->id == COMMAND_OPEN ? NULL : match;
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        const struct command *c = &table[i];
        if (match == NULL ? begins_with(c, word) && c->id != COMMAND_OPEN : c == match) {
            text_add(usage, "%s%s%s", usage[0] == '\0' ? "" : ", ", c->name, c->synopsis);
        }
    }
    err_set(text, "usage: %s", usage);
    return usage[0] != '\0';
}
