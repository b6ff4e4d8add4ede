#include "console/model/command_table.h"

#include <string.h>

#include "console/model/text_format.h"

static const struct command table[] = {
    {"topic list", COMMAND_SHOW, 1, 1, "", "list the topics", .view = "topics"},
    {"topic describe ", COMMAND_SHOW, 2, 2, "TOPIC", "show a topic's partitions and replicas",
     .view = "partitions", .example = "orders"},
    {"topic consume ", COMMAND_TOPIC_CONSUME, 2, 2, "TOPIC",
     "print or search a topic's records; exits with 1 if part of the range was not read",
     .example = "orders --from 2h --key 1042", .where = COMMAND_SHELL_ONLY},
    {"topic produce ", COMMAND_TOPIC_PRODUCE, 2, COMMANDS_MAX_WORDS - 2, "TOPIC [VALUE]...",
     "produce one record per argument, or else per line of standard input",
     .example = "orders --key 1042 paid", .where = COMMAND_SHELL_ONLY},
    {"topic create ", COMMAND_RESOURCE, 2, COMMANDS_MAX_WORDS - 2,
     "NAME [PARTITIONS [REPLICAS]] [KEY=VALUE]...",
     "create a topic; omitted values are the cluster's defaults",
     .example = "orders 6 3 retention.ms=7d"},
    {"topic grow ", COMMAND_RESOURCE, 3, 3, "TOPIC PARTITIONS",
     "increase a topic's partition count", .confirm = "TOPIC",
     .example = "orders 12 --confirm orders"},
    {"topic replicas ", COMMAND_RESOURCE, 3, 3, "TOPIC COUNT",
     "change a topic's replication factor", .example = "orders 3"},
    {"topic delete ", COMMAND_RESOURCE, 2, 2, "TOPIC", "delete a topic and all its records",
     .confirm = "TOPIC", .example = "orders --confirm orders"},
    {"partition list-damage", COMMAND_SHOW, 1, 1, "", "list the damaged ranges of all replicas",
     .view = "damage"},
    {"partition skip-damage ", COMMAND_SKIP_DAMAGE, 3, 4, "TOPIC PARTITION [OFFSET]",
     "give up the records of a damaged range that cannot be repaired; OFFSET is any offset in it",
     .confirm = "TOPIC-PARTITION", .example = "orders 0 1200 --dry-run"},
    {"group list", COMMAND_SHOW, 1, 1, "", "list the groups with their lag", .view = "groups"},
    {"group describe ", COMMAND_SHOW, 2, 2, "GROUP", "show a group's members, offsets and lag",
     .view = "group", .example = "billing"},
    {"group delete ", COMMAND_RESOURCE, 2, 2, "GROUP",
     "delete an empty group and its committed offsets", .confirm = "GROUP",
     .example = "billing --confirm billing"},
    {"group mute ", COMMAND_MUTE, 2, 2, "GROUP",
     "stop reporting the problems of a retired group on this machine", .example = "billing"},
    {"group unmute ", COMMAND_UNMUTE, 2, 2, "GROUP", "report a muted group's problems again",
     .example = "billing"},
    {"reset-offsets ", COMMAND_RESET, 2, 3, "GROUP TO [TOPIC[-PARTITION]]",
     "reset a group's committed offsets. TO is earliest, latest, an offset, a shift (+N or -N), a "
     "time such as 14:30 or 2h (ago), @FILE to read offsets from a CSV file, or none to delete the "
     "offsets",
     .example = "billing 2h orders"},
    {"transaction list", COMMAND_SHOW, 1, 1, "", "list the transactions and find hanging ones",
     .view = "transactions"},
    {"transaction describe ", COMMAND_SHOW, 2, 2, "TXN",
     "show a transaction's partitions; TXN is a transactional id or producer:ID",
     .view = "transaction", .example = "payments-1"},
    {"transaction abort ", COMMAND_ABORT, 2, 2, "TXN",
     "abort a hanging transaction with markers, or an open one by fencing its producer",
     .confirm = "TXN", .example = "payments-1 --dry-run"},
    {"client list", COMMAND_SHOW, 1, 1, "",
     "list the clients with their traffic, the busiest first", .view = "clients"},
    {"broker list", COMMAND_SHOW, 1, 1, "", "list the brokers", .view = "brokers"},
    {"config describe ", COMMAND_SHOW, 1, 2, "[TOPIC|BROKER]",
     "show the settings of a topic or broker, or compare all brokers", .view = "configs",
     .example = "orders"},
    {"config topic ", COMMAND_RESOURCE, 3, 10, "TOPIC KEY[=VALUE]...",
     "change topic settings; KEY without a value removes the override",
     .confirm = "TOPIC when reducing retention",
     .example = "orders retention.ms=14d segment.bytes=256MiB"},
    {"config broker ", COMMAND_RESOURCE, 3, 10, "BROKER KEY[=VALUE]...",
     "change broker settings; KEY without a value removes the override",
     .confirm = "BROKER when reducing retention", .example = "2 message.max.bytes=4MiB"},
    {"config cluster ", COMMAND_RESOURCE, 2, 10, "KEY[=VALUE]...",
     "change the default settings of all brokers; KEY without a value removes the override",
     .confirm = "cluster when reducing retention", .example = "min.insync.replicas=2"},
    {"elect ", COMMAND_ELECT, 0, 1, "[TOPIC[-PARTITION]]",
     "elect preferred leaders for a partition, a topic or the whole cluster", .example = "orders"},
    {"unclean-elect ", COMMAND_UNCLEAN, 1, 1, "TOPIC-PARTITION",
     "elect a leader from outside the ISR; records may be lost", .confirm = "TOPIC-PARTITION",
     .example = "orders-0 --confirm orders-0"},
    {"lead ", COMMAND_LEAD, 2, 2, "TOPIC-PARTITION BROKER",
     "make a broker the preferred leader of a partition and elect it", .example = "orders-0 3"},
    {"reassign ", COMMAND_REASSIGN, 2, 2, "TOPIC-PARTITION BROKERS|cancel",
     "reassign replicas; BROKERS is a list such as 2,3,1 (preferred leader first)",
     .example = "orders-0 2,3,1"},
    {"evacuate ", COMMAND_EVACUATE, 1, 1, "BROKER",
     "move leadership off a broker without moving data", .example = "2"},
    {"restore ", COMMAND_RESTORE, 1, 1, "BROKER",
     "move partition leadership back to an evacuated broker", .example = "2"},
    {"drain ", COMMAND_REBALANCE, 1, 1, "BROKER", "move all replicas off a broker",
     .example = "4 --dry-run"},
    {"spread ", COMMAND_REBALANCE, 1, 1, "BROKER",
     "move replicas to a new broker until it has an even share", .example = "4 --dry-run"},
    {"balance leaders", COMMAND_REBALANCE, 1, 1, "", "even out partition leaders across brokers",
     .example = "--dry-run"},
    {"balance bytes", COMMAND_REBALANCE, 1, 1, "",
     "move replicas to even out disk usage across brokers", .example = "--dry-run"},
    {"throttle ", COMMAND_THROTTLE, 1, 1, "RATE|off",
     "limit replication to RATE per second (for example 20MB); off removes all throttles",
     .example = "20MB"},
    {"move-dir ", COMMAND_MOVE_DIR, 3, 3, "TOPIC-PARTITION BROKER DIR|cancel",
     "move a replica to another log directory of its broker", .example = "orders-0 2 /disk2/kafka"},
    {"empty-dir ", COMMAND_EMPTY_DIR, 2, 2, "BROKER DIR",
     "move all replicas in a log directory to the broker's other directories",
     .example = "2 /disk1/kafka --dry-run"},
    {"cordon ", COMMAND_CORDON, 2, 2, "BROKER DIR",
     "stop placing new replicas in a log directory; DIR may be * for all",
     .example = "2 /disk1/kafka"},
    {"uncordon ", COMMAND_UNCORDON, 2, 2, "BROKER DIR",
     "let a log directory receive new replicas again", .example = "2 /disk1/kafka"},
    {"unregister ", COMMAND_RESOURCE, 1, 1, "BROKER", "remove the registration of a stopped broker",
     .confirm = "BROKER", .example = "4 --confirm 4"},
    {"user list", COMMAND_SHOW, 1, 1, "",
     "list the users that have SCRAM credentials, ACLs or quotas", .view = "users"},
    {"user create ", COMMAND_SECURITY, 2, 4, "NAME [scram-sha-256|scram-sha-512] [iterations=N]",
     "create SCRAM credentials, by default for both mechanisms; the password is asked for, or read "
     "from standard input",
     .example = "alice"},
    {"user password ", COMMAND_SECURITY, 2, 4, "USER [scram-sha-256|scram-sha-512] [iterations=N]",
     "change the password of a user's SCRAM credentials",
     .example = "alice --new-password-file alice.txt"},
    {"user delete ", COMMAND_SECURITY, 2, 3, "USER [scram-sha-256|scram-sha-512]",
     "delete a user's SCRAM credentials", .confirm = "USER", .example = "alice --confirm alice"},
    {"acl list ", COMMAND_SHOW, 1, 6, "[USER] [RESOURCE]...",
     "list all ACLs, or those that apply to a user or resource", .view = "acls",
     .example = "topic:orders"},
    {"acl allow ", COMMAND_SECURITY, 4, COMMANDS_MAX_WORDS - 2,
     "USER OPERATIONS RESOURCE... [host=ADDRESS]...",
     "grant access. OPERATIONS is producer, consumer or a list such as read,describe. RESOURCE is "
     "cluster, topic:NAME, group:NAME or transactional-id:NAME; a final * makes NAME a prefix",
     .example = "alice consumer topic:orders 'group:billing-*'"},
    {"acl deny ", COMMAND_SECURITY, 4, COMMANDS_MAX_WORDS - 2,
     "USER OPERATIONS RESOURCE... [host=ADDRESS]...", "forbid access, whatever other ACLs allow",
     .confirm = "cluster if you could be locked out",
     .example = "alice write topic:orders host=10.9.0.0/16"},
    {"acl delete ", COMMAND_SECURITY, 2, COMMANDS_MAX_WORDS - 2,
     "USER [OPERATIONS] [RESOURCE] [host=IP] [allow|deny]",
     "delete a user's ACLs; an omitted argument matches everything",
     .confirm = "cluster if you could be locked out", .example = "alice topic:orders --dry-run"},
    {"acl explain ", COMMAND_SHOW, 4, 5, "USER OPERATION RESOURCE [host=ADDRESS]",
     "name the ACL that decides a request; in a shell, exits with 1 if the ACLs do not allow it",
     .view = "explain", .example = "alice read topic:orders"},
    {"quota list ", COMMAND_SHOW, 1, 3, "[ENTITY]",
     "list all quotas, or those of an entity and their defaults", .view = "quotas",
     .example = "user=alice"},
    {"quota set ", COMMAND_SECURITY, 3, 8, "ENTITY QUOTA=LIMIT...",
     "limit clients, per second and broker. ENTITY is user=NAME, client=ID, both, or ip=ADDRESS; * "
     "is the default. QUOTA is produce or fetch (10MB), request (50%), mutations or connections",
     .example = "user=alice produce=10MB request=50%"},
    {"quota delete ", COMMAND_SECURITY, 2, 8, "ENTITY [QUOTA]...",
     "delete all quotas of an entity, or the named ones", .example = "user=alice produce"},
    {"plans", COMMAND_PLANS, 0, 0, "",
     "list the cluster changes made from this machine, newest first", .where = COMMAND_SHELL_ONLY},
    {"undo ", COMMAND_UNDO, 1, 1, "ID|last", "undo a change", .example = "last"},
    {"resume ", COMMAND_RESUME, 1, 1, "ID|last", "resume an interrupted change", .example = "last"},
    {"forget ", COMMAND_FORGET, 1, 1, "ID|last", "dismiss an interrupted change without undoing it",
     .example = "last"},
    {"migration-check", COMMAND_MIGRATION_CHECK, 0, 0, "",
     "list what prevents moving an Apache Kafka cluster to barnabasd, with remedies",
     .where = COMMAND_SHELL_ONLY},
    {"completion ", COMMAND_COMPLETION, 1, 1, "bash|zsh",
     "print a Tab completion script; load it with: source <(barnabas completion bash)",
     .where = COMMAND_SHELL_ONLY},
    {"messages ", COMMAND_MESSAGES, 1, 2, "TOPIC[-PARTITION] [FROM]",
     "show records. FROM is earliest, latest, an offset, -N for the last N offsets, or a time such "
     "as 14:30 or 2h (ago)",
     .where = COMMAND_PROMPT_ONLY},
    {"search ", COMMAND_SEARCH, 1, COMMANDS_MAX_WORDS - 1,
     "TEXT|key=|value=|header=|from=|to=|partition=...",
     "search the whole topic for records that meet every condition", .where = COMMAND_PROMPT_ONLY},
    {"produce ", COMMAND_PRODUCE, 2, COMMANDS_MAX_WORDS - 1,
     "TOPIC[-PARTITION] [key=K] [header=H=V]... VALUE",
     "preview and produce a record; the rest of the line is its value",
     .where = COMMAND_PROMPT_ONLY},
    {"republish ", COMMAND_REPUBLISH, 0, 1, "[TOPIC[-PARTITION]]",
     "preview and produce a copy of the selected record", .where = COMMAND_PROMPT_ONLY},
    {"confirm ", COMMAND_CONFIRM, 1, 1, "CLUSTER",
     "produce the previewed record to a protected cluster", .where = COMMAND_PROMPT_ONLY},
    {"topic ", COMMAND_OPEN, 1, 1, "TOPIC", "show a topic's partitions",
     .where = COMMAND_PROMPT_ONLY},
    {"broker ", COMMAND_OPEN, 1, 1, "BROKER", "show the partitions hosted on a broker",
     .where = COMMAND_PROMPT_ONLY},
    {"group ", COMMAND_OPEN, 1, 1, "GROUP", "show a group's members and offsets",
     .where = COMMAND_PROMPT_ONLY},
    {"from ", COMMAND_FROM, 1, 1, "FROM", "show messages starting at this offset or time",
     .where = COMMAND_PROMPT_ONLY},
    {"at ", COMMAND_AT, 1, 1, "TIME",
     "show the cluster as it was at TIME, such as 02:40 or 20m (ago)",
     .where = COMMAND_PROMPT_ONLY},
    {"write ", COMMAND_WRITE, 1, 1, "FILE", "export the rows as text, .csv or .json",
     .where = COMMAND_PROMPT_ONLY},
    {"urp", COMMAND_URP, 0, 0, "", "show under-replicated partitions",
     .where = COMMAND_PROMPT_ONLY},
    {"internal", COMMAND_INTERNAL, 0, 0, "", "show or hide internal topics",
     .where = COMMAND_PROMPT_ONLY},
    {"interval ", COMMAND_INTERVAL, 1, 1, "SECONDS", "set the refresh interval",
     .where = COMMAND_PROMPT_ONLY},
    {"sort ", COMMAND_SORT, 1, COMMANDS_MAX_WORDS - 1, "COLUMN",
     "sort by the column with this title", .where = COMMAND_PROMPT_ONLY},
    {"theme ", COMMAND_THEME, 1, 1, "dark|light|colour-blind", "change the colours",
     .where = COMMAND_PROMPT_ONLY},
    {"mouse ", COMMAND_MOUSE, 1, 1, "on|off",
     "use the mouse, or leave it to the terminal for selecting text", .where = COMMAND_PROMPT_ONLY},
    {"pause", COMMAND_PAUSE, 0, 0, "", "pause or resume automatic refresh",
     .where = COMMAND_PROMPT_ONLY},
    {"refresh", COMMAND_REFRESH, 0, 0, "", "refresh now", .where = COMMAND_PROMPT_ONLY},
    {"contexts", COMMAND_CONTEXTS, 0, 0, "", "list and switch between the clusters in console.ini",
     .where = COMMAND_PROMPT_ONLY},
    {"help", COMMAND_HELP, 0, 0, "", "show help; in the shell, a command may follow",
     .example = "topic create"},
    {"quit", COMMAND_QUIT, 0, 0, "", "quit the console", .where = COMMAND_PROMPT_ONLY},
};

const struct command *commands_table(int *count)
{
    *count = (int)(sizeof table / sizeof *table);
    return table;
}

bool commands_in_shell(const struct command *c)
{
    return c->where != COMMAND_PROMPT_ONLY;
}

bool commands_in_prompt(const struct command *c)
{
    return c->where != COMMAND_SHELL_ONLY &&
           (c->id != COMMAND_SHOW || commands_starts_with(c, "acl"));
}

bool commands_is_action(const struct command *c)
{
    return c->id < COMMAND_PLANS;
}

bool commands_starts_with(const struct command *c, const char *word)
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
        if (commands_starts_with(&table[i], word) && second) {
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
    if (match != NULL) {
        err_set(text, "usage: %s%s", match->name, match->synopsis);
        return true;
    }
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        if (commands_starts_with(&table[i], word) && table[i].id != COMMAND_OPEN) {
            const char *verb = table[i].name + strlen(word) + 1;
            text_add(usage, "%s%.*s", usage[0] == '\0' ? "" : "|", (int)strcspn(verb, " "), verb);
        }
    }
    err_set(text, "usage: %s %s ...", word, usage);
    return usage[0] != '\0';
}
