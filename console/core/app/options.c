#include "console/core/app/options.h"

#include <getopt.h>

#include "common/base/ini.h"
#include "console/base/clock.h"
#include "console/base/time_format.h"
#include "console/base/units.h"
#include "console/core/app/command_table.h"
#include "console/core/engine/marked.h"

enum { DEFAULT_SAMPLE_MS = 15000, MAX_GIVEN_OPTIONS = 128 };

static const char *parse_confirm(struct options *o, const char *value)
{
    int i = FIND_INDEX(k, OPTIONS_MAX_CONFIRM, o->confirm[k] == NULL);
    if (i < 0) {
        return "at most two --confirm options";
    }
    o->confirm[i] = value;
    return NULL;
}

static const char *const format_names[] = {
    [FORMAT_TABLE] = "table", [FORMAT_JSON] = "json", [FORMAT_CSV] = "csv", [FORMAT_RAW] = "raw"};

static const char *parse_format(struct options *o, const char *value)
{
    for (size_t i = 0; i < sizeof format_names / sizeof *format_names; i++) {
        if (strcmp(value, format_names[i]) == 0) {
            o->format = (enum output_format)i;
            return NULL;
        }
    }
    return "table, json, csv or raw";
}

static bool parse_seconds(const char *value, double min, double max, int64_t *out_ms)
{
    char *end = NULL;
    int64_t duration_ms = 0;
    bool has_unit = text_parse_duration(value, &duration_ms);
    double seconds = has_unit ? (double)duration_ms / 1000 : strtod(value, &end);
    if ((!has_unit && *end != '\0') || !(seconds >= min && seconds <= max)) {
        return false;
    }
    *out_ms = (int64_t)(seconds * 1000);
    return true;
}

static const char *parse_timeout(struct options *o, const char *value)
{
    o->has_timeout = true;
    return parse_seconds(value, 0.1, 3600, &o->timeout_ms) ? NULL
                                                           : "a number of seconds from 0.1 to 3600";
}

static const char *parse_node_timeout(struct options *o, const char *value)
{
    return parse_seconds(value, 1, 86400, &o->restart.timeout_ms)
               ? NULL
               : "a number of seconds from 1 to 86400";
}

static const char *parse_idle_timeout(struct options *o, const char *value)
{
    return parse_seconds(value, 0.001, INT32_MAX, &o->records.idle_timeout_ms)
               ? NULL
               : "a number of seconds, at least 0.001";
}

static const char *parse_sample(struct options *o, const char *value)
{
    return value[0] != '\0' && parse_seconds(value, 0, 3600, &o->sample_ms)
               ? NULL
               : "a number of seconds from 0 to 3600";
}

static const char *parse_interval(struct options *o, const char *value)
{
    return parse_seconds(value, UI_MIN_INTERVAL_MS / 1000.0, UI_MAX_INTERVAL_MS / 1000.0,
                         &o->interval_ms)
               ? NULL
               : "a number of seconds from 0.5 to 600";
}

static const char *parse_theme(struct options *o, const char *value)
{
    o->theme_is_set = true;
    return theme_by_name(value, &o->display.theme) ? NULL : THEME_NAMES;
}

static const char *parse_no_mouse(struct options *o, UNUSED const char *value)
{
    o->mouse_is_set = true;
    o->display.no_mouse = true;
    return NULL;
}

static const char *parse_help(struct options *o, const char *value)
{
    o->help = true;
    o->man = strcmp(value, "man") == 0;
    return value[0] == '\0' || o->man ? NULL : "--help or --help=man";
}

static const char *parse_config(struct options *o, const char *value)
{
    if (o->new_topic.config_count == OPTIONS_MAX_WORDS) {
        return "fewer --config options";
    }
    o->new_topic.configs[o->new_topic.config_count++] = value;
    return strchr(value, '=') == NULL ? "KEY=VALUE" : NULL;
}

static const char *parse_header(struct options *o, const char *value)
{
    if (o->records.header_count == QUERY_MAX_TERMS) {
        return "fewer --header options";
    }
    o->records.headers[o->records.header_count++] = value;
    return value[0] == '\0' ? "NAME[=VALUE]" : NULL;
}

static const char *parse_text(struct options *o, const char *value)
{
    if (o->records.text_count == QUERY_MAX_TERMS) {
        return "fewer --text options";
    }
    o->records.texts[o->records.text_count++] = value;
    return value[0] == '\0' ? "TEXT" : NULL;
}

static const char *parse_copy_rate(struct options *o, const char *value)
{
    struct record_options *r = &o->records;
    char *end = NULL;
    r->rate = strtoll(value, &end, 10);
    /* Without the B, 10k could mean records or bytes. */
    r->rate_is_bytes = strpbrk(value, "bB") != NULL && text_parse_size(value, &r->rate);
    return (r->rate_is_bytes || *end == '\0') && r->rate > 0 ? NULL
           : text_names_bits(value)
               ? SIZE_IN_BYTES_USAGE
               : "records per second, such as 500, or a size per second, such as 10MB";
}

static const char *parse_limit(struct options *o, const char *value)
{
    char *end = NULL;
    o->records.limit = strtoll(value, &end, 10);
    return *end == '\0' && o->records.limit > 0 ? NULL : "a positive number of records";
}

/* Kafka's tools take a plain number of bytes. */
static const char *parse_rate(const char *value, int64_t *rate)
{
    char *end = NULL;
    *rate = strtoll(value, &end, 10);
    return (*end == '\0' || text_parse_size(value, rate)) && *rate > 0 ? NULL
           : text_names_bits(value) ? SIZE_IN_BYTES_USAGE
                                    : "bytes per second, such as 50000000 or 50MB";
}

static const char *parse_throttle(struct options *o, const char *value)
{
    return parse_rate(value, &o->copy.rate);
}

static const char *parse_dir_throttle(struct options *o, const char *value)
{
    return parse_rate(value, &o->copy.dir_rate);
}

static const char *parse_source(struct options *o, const char *value)
{
    o->mirror.source = o->restore.key_prefix = value;
    return NULL;
}

static const char *parse_on_gap(struct options *o, const char *value)
{
    bool is_after = strcmp(value, "keep-after") == 0;
    o->restore.on_gap = is_after ? RESTORE_GAP_KEEP_AFTER : RESTORE_GAP_KEEP_BEFORE;
    return is_after || strcmp(value, "keep-before") == 0 ? NULL : "keep-before or keep-after";
}

static const char *parse_point_time(const char *value, int64_t *time_ms)
{
    *time_ms = 0;
    return strcmp(value, "latest") == 0 || (time_parse(value, clock_ms(), time_ms) && *time_ms > 0)
               ? NULL
               : "latest or a time: " TIME_FORMAT_USAGE;
}

static const char *parse_at(struct options *o, const char *value)
{
    return parse_point_time(value, &o->restore.at_ms);
}

static const char *parse_before(struct options *o, const char *value)
{
    return parse_point_time(value, &o->restore.before_ms);
}

#define OFFSET(member) .field_offset = offsetof(struct options, member)

static const struct option_row rows[] = {
    {"bootstrap-server", 'b', "HOST:PORT[,...]", "brokers to connect to (default: 127.0.0.1:9092)",
     OFFSET(target.bootstrap), .is_general = true},
    {"context", 'c', "NAME", "connect to a cluster defined in ~/.config/barnabas/console.ini",
     OFFSET(target.context), .is_general = true},
    {"command-config", 0, "FILE", .setting = "command.config", .is_general = true},
    {"password-file", 0, "FILE", .setting = "password.file", .is_general = true},
    {"socks5", 0, "HOST:PORT", .setting = "socks5", .is_general = true},
    {"map", 0, "FROM=TO[,...]", .setting = "map", .is_general = true},
    {"schema-registry", 0, "URL", .setting = "schema.registry.url", .is_general = true},
    {"connect-url", 0, "URL", .setting = "connect.url", .is_general = true},
    {"proto-file", 0, "FILE[,...]", .setting = "protobuf.files"},
    {"proto-path", 0, "DIR[,...]", .setting = "protobuf.import.paths"},
    {"key-message", 0, "NAME|TOPIC=NAME[,...]", .setting = "protobuf.key.message"},
    {"value-message", 0, "NAME|TOPIC=NAME[,...]", .setting = "protobuf.value.message"},
    {"read-only", 0, NULL, "reject all changes to the cluster", OFFSET(target.read_only),
     .is_general = true},
    {"standard-apis", 0, NULL, "use only Kafka's APIs, as on Apache Kafka",
     OFFSET(target.standard_apis), .is_general = true},
    {"replay", 0, "FILE|last", "print the last recorded state instead of connecting to a cluster",
     OFFSET(replay)},
    {"no-recording", 0, NULL,
     "do not record cluster state for later playback (by default the last hour, up to 64 MB, is "
     "kept in $XDG_STATE_HOME/barnabas/history)",
     OFFSET(no_recording), .is_general = true},
    {"redact", 0, NULL, "hash the names of topics, groups, hosts and clients in recordings",
     OFFSET(redact)},
    {"wait", 0, NULL, "first wait until the check passes or --timeout expires",
     OFFSET(wait_healthy)},
    {"applications", 0, NULL, "also exit with 1 if a group that is not muted has a problem",
     OFFSET(counts_applications)},
    {"filter", 0, "FILTER",
     "select the rows that match all terms, such as 'orders size>1GB'. A term is a pattern, or "
     "a column with =, !=, <, <=, >, >= or ~ and a value; ! negates it",
     OFFSET(list.filter)},
    {"sort", 0, "COLUMN[:asc|desc]", "sort by a column; quantities descend by default",
     OFFSET(list.sort)},
    {"columns", 0, "COLUMN[,...]|all",
     "print these columns or JSON fields; write _ for a space in a heading. Records also have "
     "value.FIELD, key.FIELD and headers.NAME",
     OFFSET(list.columns)},
    {"watch", 0, NULL, "print the list again after each --interval", OFFSET(list.watches)},
    {"details", 0, NULL, "also describe each listed object", OFFSET(details)},
    {"broker", 0, "BROKER[,...]", "the brokers, or dedicated controllers, to include",
     OFFSET(brokers), .at_prompt = true},
    {"topic", 0, "TOPIC", "list only the events of this topic", OFFSET(topic), .at_prompt = true},
    {"group", 0, "GROUP", "list only the events of this group", OFFSET(group), .at_prompt = true},
    {"user", 0, "USER",
     "list the logins, denials, reads, writes and changes of this user, or with * of all users",
     OFFSET(user), .at_prompt = true},
    {"rack", 0, "RACK", "include the brokers with this broker.rack", OFFSET(rack),
     .at_prompt = true},
    {"exec", 0, "COMMAND",
     "the shell command that restarts, stops or sets up a node, with {host} or {id} for the node; "
     "without it, the console asks you to do that",
     OFFSET(restart.command)},
    {"node-timeout", 0, "SECONDS",
     "how long to wait for each step of a node that makes no progress (default: 600)",
     .parse = parse_node_timeout},
    {"allow-outage", 0, NULL,
     "also stop nodes without which a partition or the quorum has too few replicas, as with a "
     "replication factor of 1, or while another node is marked for a restart or in maintenance",
     OFFSET(restart.allows_outage)},
    {"out", 0, "DIR", "the directory for the files", OFFSET(out_dir)},
    {"racks", 0, "RACK[,...]", "the rack of each HOST, in the same order",
     OFFSET(init.layout.racks)},
    {"data-dirs", 0, "DIR[,...]",
     "the log directories of each HOST, one for each disk (default: /var/lib/barnabas/broker)",
     OFFSET(init.layout.data_dirs)},
    {"controllers", 0, "HOST[,...]",
     "further hosts that are only controllers (default: the first three HOSTs are also "
     "controllers)",
     OFFSET(init.layout.controllers)},
    {"port", 0, "PORT", "the clients' port; the nodes use the next four (default: 9092)",
     OFFSET(init.layout.port)},
    {"certificates", 0, "DIR",
     "use your own CA: DIR has ca.pem, and for each host HOST.pem, or HOST.key and HOST.crt",
     OFFSET(init.certificates)},
    {"renew", 0, NULL, "issue new certificates for the HOSTs, by default for all",
     OFFSET(init.renews)},
    {"rotate", 0, "KIND[,...]",
     "replace the credentials of nodes, admin, metrics, ca or all; without --exec, repeat it for "
     "each stage",
     OFFSET(init.layout.rotated)},
    {"recover", 0, "DIR",
     "rebuild a lost directory from DIR/HOST, a copy of each host's /etc/barnabas, and rotate all "
     "credentials",
     OFFSET(init.recovered_from)},
    {"replace-host", 0, "OLD",
     "give the id of the dead node OLD to HOST, by default to a new host of the same name",
     OFFSET(init.layout.replaced_host)},
    {"remove-host", 0, "OLD", "revoke the certificates of a retired node, and delete its files",
     OFFSET(init.layout.removed_host)},
    {"promote", 0, "HOST", "make the broker HOST a controller too, so that another one can retire",
     OFFSET(init.layout.promoted_host)},
    {"external", 0, "ADDRESS[,...]", "a second NAME or NAME:PORT of each HOST, for outside clients",
     OFFSET(init.layout.external_addresses)},
    {"backup", 0, "URL",
     "back up all topics to s3://BUCKET/PREFIX?region=REGION, "
     "azure://CONTAINER/PREFIX?account=NAME or file:///DIRECTORY",
     OFFSET(init.layout.backup_url)},
    {"kubernetes", 0, NULL,
     "write a Secret and values for the Helm chart; each HOST is RELEASE-N.RELEASE.NAMESPACE.svc",
     OFFSET(init.layout.is_on_kubernetes)},
    {"allow-two-voters", 0, NULL, "remove one of three voters, although two tolerate no failure",
     OFFSET(copy.allows_two_voters)},
    {"name", 0, "NAME", "the context to add to console.ini (default: the name of DIR)",
     OFFSET(init.context_name)},
    {"by", 0, "count|traffic",
     "even out the number of leaders (the default), or their bytes per second, which are first "
     "measured for 10 s",
     OFFSET(measure), .at_prompt = true},
    {"dead-letter", 0, "TOPIC",
     "the topic for the copies of skipped records, which is created if it is missing (default: the "
     "source's name with .dlq)",
     OFFSET(dead_letter), .at_prompt = true},
    {"prune", 0, NULL,
     "also delete the topics, their settings, ACLs, quotas and policies that the file's sections "
     "omit",
     OFFSET(prune)},
    {"prefix", 0, "PREFIX", "export or prune only the objects whose names start with PREFIX",
     OFFSET(prefix)},
    {"only", 0, "SECTION[,...]", "export only these of defaults, topics, acls, quotas and policies",
     OFFSET(sections)},
    {"source", 0, "SOURCE",
     "for a mirror, the cluster to copy from, as HOST:PORT or a name in console.ini; for a backup, "
     "its rsm.config.key.prefix (default: this cluster's)",
     .parse = parse_source},
    {"source-cluster", 0, "ID", "the cluster that wrote the backup, if the prefix has several",
     OFFSET(restore.cluster_id)},
    {"verify", 0, NULL, "also check each segment's manifest and sizes", OFFSET(restore.verifies)},
    {"at", 0, "TIME", "use the newest restore point at or before this time: " TIME_FORMAT_USAGE,
     .parse = parse_at},
    {"points", 0, NULL, "list each restore point", OFFSET(restore.lists_points)},
    {"before", 0, "TIME", "erase only the restore points before this time: " TIME_FORMAT_USAGE,
     .parse = parse_before},
    {"as", 0, "NAME", "bring one topic back under this name", OFFSET(restore.new_name)},
    {"on-gap", 0, "keep-before|keep-after",
     "if a partition's backup has gaps, restore the records before the first or after the last",
     .parse = parse_on_gap},
    {"acls", 0, NULL, "first create all missing blocks and ACLs", OFFSET(restore.with_acls)},
    {"quotas", 0, NULL, "first create all missing quotas", OFFSET(restore.with_quotas)},
    {"defaults", 0, NULL, "first set all missing cluster-wide defaults",
     OFFSET(restore.with_defaults)},
    {"policies", 0, NULL, "afterwards create all missing rules of policies",
     OFFSET(restore.with_policies)},
    {"allow-expiry", 0, NULL, "continue even if retention removes the records at once",
     OFFSET(restore.allows_expiry)},
    {"borrow", 0, NULL, "let tiered topics read the source's objects without copying them",
     OFFSET(restore.borrows)},
    {"no-groups", 0, NULL, "restore no committed offsets", OFFSET(restore.skips_groups)},
    {"replace", 0, NULL, "delete a topic that has taken the name", OFFSET(restore.replaces)},
    {"allow-loss", 0, NULL, "continue even if replicas are lost", OFFSET(restore.allows_loss)},
    {"unheld", 0, NULL, "erase the remains of a deleted topic that the cluster no longer lists",
     OFFSET(restore.purges_unheld)},
    {"commands", 0, NULL, "print all suggested moves as a shell script", OFFSET(prints_commands)},
    {"sample", 0, "SECONDS",
     "the longest time that groups and brokers are observed to determine their status (default: "
     "15 to 30, or 80 for group check; 0 does not wait). Lists measure rates only if it is given, "
     "and the console then measures them before it opens",
     .parse = parse_sample, .is_general = true},
    {"dry-run", 0, NULL,
     "preview a change without making it; the broker validates new topics, partitions, settings "
     "and quotas",
     OFFSET(dry_run)},
    {"kafka-command", 0, NULL, "also print the equivalent command of Kafka's tools",
     OFFSET(prints_kafka_command)},
    {"save-plan", 0, "FILE", "write the plan as a file for Kafka's tools or for @FILE",
     OFFSET(plan_path)},
    {"save-rollback", 0, "FILE", "first write the current state as such a file",
     OFFSET(rollback_path)},
    {"throttle", 0, "RATE",
     "first limit replication to RATE per second, like cluster throttle; for a mirror, limit its "
     "first copy (default: 100MB)",
     .parse = parse_throttle},
    {"replica-alter-log-dirs-throttle", 0, "RATE",
     "first limit moves between log directories to RATE per second", .parse = parse_dir_throttle},
    {"disallow-replication-factor-change", 0, NULL,
     "refuse to change a partition's number of replicas", OFFSET(copy.keeps_factor)},
    {"preserve-throttles", 0, NULL, "keep the throttles after verify or cancel",
     OFFSET(copy.keeps_throttles)},
    {"force", 0, NULL, "elect at once, without a handover; unreplicated records are lost",
     OFFSET(copy.skips_handover), .at_prompt = true},
    {"no-wait", 0, NULL,
     "hand all the work to the cluster and exit, instead of following it to its end",
     OFFSET(copy.no_wait)},
    {"confirm", 0, "NAME",
     "confirm a destructive command by repeating the name of its topic, group or broker. If "
     "console.ini marks the cluster as protected, first pass another --confirm with the cluster's "
     "name",
     .parse = parse_confirm, .at_prompt = true},
    {"format", 0, "table|json|csv|raw",
     "the output format (default: table). CSV has plain numbers without units, raw has only the "
     "values of committed records, and JSON is described in console/docs/json.md",
     .parse = parse_format},
    {"timeout", 0, "SECONDS",
     "how long to wait for the cluster; a slow broker gets a quarter of it (default: 5)",
     .parse = parse_timeout, .is_general = true},
    {"interval", 0, "SECONDS", "refresh interval (default: 2)", .parse = parse_interval},
    {"theme", 0, "auto|dark|light|colour-blind", "the colours of the console (default: auto)",
     .parse = parse_theme},
    {"no-mouse", 0, NULL, "leave the mouse to the terminal, so that it selects text",
     .parse = parse_no_mouse},
    {"version", 0, NULL, "print the version and exit", OFFSET(version), .is_general = true},
    {"help", 'h', "[=man]", "print help, or the manual page, and exit", .parse = parse_help,
     .is_general = true},
    {"partitions", 'p', "COUNT", "the number of partitions", OFFSET(new_topic.partitions),
     .at_prompt = true},
    {"replication-factor", 'r', "COUNT", "the number of replicas of each partition",
     OFFSET(new_topic.replicas), .at_prompt = true},
    {"config", 0, "KEY=VALUE", "a setting; may be repeated", .parse = parse_config,
     .at_prompt = true},
    {"new-password", 0, NULL, "give the user a new random password, and rewrite its files",
     OFFSET(wants_new_password)},
    {"reuse-password", 0, NULL, "create a missing user with the password in its files",
     OFFSET(reuses_password)},
    {"new-password-file", 0, "FILE", "read the password to set from the first line of FILE",
     OFFSET(new_password_file)},
    {"from", 0, "FROM",
     "where to start in each partition, or the time of the first event, also in the console's "
     "overview (default: "
     "earliest): " POSITION_USAGE,
     OFFSET(records.from), .at_prompt = true},
    {"to", 0, "END", "the last offset or time to include (default: latest)", OFFSET(records.to),
     .at_prompt = true},
    {"partition", 'p', "NUMBER", "use only this partition", OFFSET(records.partition),
     .at_prompt = true},
    {"key", 'k', "KEY", "the whole key to search for or to produce", OFFSET(records.key),
     .at_prompt = true},
    {"value", 0, "TEXT", "text to search for in the value, or the value to produce",
     OFFSET(records.value), .at_prompt = true},
    {"jq", 0, "EXPRESSION",
     "filter or reshape records, such as 'select(.value.total > 100) | .key'. The input has topic, "
     "partition, offset, timestamp, transaction, key, value, headers and decoded",
     OFFSET(records.jq)},
    {"header", 'H', "NAME[=VALUE]", "a header to search for or to produce; may be repeated",
     .parse = parse_header, .at_prompt = true},
    {"text", 0, "TEXT", "text to search for in the key, the value and the headers; may be repeated",
     .parse = parse_text, .at_prompt = true},
    {"no-decode", 0, NULL, "do not decode keys and values that have a schema",
     OFFSET(records.no_decode)},
    {"input-format", 0, "lines|json",
     "what standard input holds: a value on each line, or the output of topic consume --format "
     "json (default: detected from the first line, and required if that is doubtful)",
     OFFSET(records.input_format)},
    {"source-config", 0, "FILE", "Kafka client properties for the source, such as its login",
     OFFSET(mirror.source_config)},
    {"exclude", 0, "TOPIC,...", "leave these topics out; each may be a pattern",
     OFFSET(mirror.excluded)},
    {"to-context", 0, "NAME",
     "the destination's cluster in console.ini (default: the same cluster)",
     OFFSET(records.to_context)},
    {"keep-partitions", 0, NULL, "keep each record's partition number instead of hashing its key",
     OFFSET(records.keep_partitions)},
    {"partitioner", 0, "NAME",
     "the hash for keys: murmur2 (Java), crc32 (librdkafka), fnv1a (Sarama) or fnv1a-masked "
     "(default: detected from recent keys)",
     OFFSET(records.partitioner)},
    {"new-timestamps", 0, NULL, "give the records the current time instead of their own timestamps",
     OFFSET(records.new_timestamps)},
    {"rate", 0, "COUNT|SIZE", "the most records, such as 500, or bytes, such as 10MB, per second",
     .parse = parse_copy_rate},
    {"continue", 0, "FILE", "continue a copy from the state file that it named",
     OFFSET(records.resume)},
    {"follow", 'f', NULL, "keep printing new records; --from defaults to -10",
     OFFSET(records.follow)},
    {"limit", 'n', "COUNT", "stop after this many records", .parse = parse_limit,
     .at_prompt = true},
    {"committed", 0, NULL, "omit aborted and uncommitted records instead of marking them",
     OFFSET(records.committed)},
    {"uncommitted", 0, NULL,
     "print aborted and uncommitted records even where the output cannot mark them",
     OFFSET(records.uncommitted)},
    {"idle-timeout", 0, "SECONDS", "with --follow, stop once no record has arrived for this long",
     .parse = parse_idle_timeout},
    {"as-group", 0, "GROUP",
     "start at the group's committed offsets, or without one at --from, and commit what was read; "
     "the group must have no members",
     OFFSET(records.group)},
    {"auto-create", 0, NULL,
     "wait for a missing topic, and let the broker create it if auto.create.topics.enable is true",
     OFFSET(target.auto_creates)},
    {"key-separator", 0, "TEXT",
     "split each record into key and value at the first TEXT; with --format raw, print TEXT "
     "between the --columns (default: a tab)",
     OFFSET(records.key_separator)},
    {"value-schema", 0, "SCHEMA",
     "encode each value, given as JSON, with a schema of the registry: an id, SUBJECT[:VERSION], "
     "or latest for the subject TOPIC-value",
     OFFSET(records.value_schema)},
    {"key-schema", 0, "SCHEMA", "like --value-schema, for keys", OFFSET(records.key_schema)},
    {"no-validate", 0, NULL,
     "produce values that their schema can encode but does not allow, such as one that violates a "
     "JSON Schema or an Avro logical type; a schema's rules, such as encryption, are never "
     "skipped. "
     "A copy keeps schema ids that do not mean the same in the destination's registry",
     OFFSET(records.no_validate)},
    {"tombstone", 0, NULL, "produce a null value, which deletes --key from a compacted topic",
     OFFSET(records.tombstone)},
    {.name = NULL},
};
/* getopt_long returns FIRST_LONG_OPTION + i for the long form of rows[i]. */
enum { OPTION_COUNT = sizeof rows / sizeof *rows - 1, FIRST_LONG_OPTION = 256 };

const struct option_row *options_table(void)
{
    return rows;
}

bool option_applies(const struct option_row *row, const struct command *command)
{
    /* What a command implies unless its row names a function of its own. */
    const char *implied = command->run != NULL         ? NULL
                          : command->view != NULL      ? "replay"
                          : command_is_action(command) ? "dry-run confirm kafka-command"
                                                       : NULL;
    if (command->access == COMMAND_STANDALONE) {
        return row->parse == parse_help || command_list_contains(command->options, row->name);
    }
    return row->is_general || (row->parse == parse_format && !command->opens_console) ||
           command_list_contains(command->options, row->name) ||
           (options_is_list(command) && !command_is_action(command) &&
            command_list_contains("filter sort columns watch interval", row->name)) ||
           command_list_contains(implied, row->name);
}

/* Stores the value of a connection option such as --socks5. It is validated later, together with
 * the cluster's settings from console.ini. */
static const char *store_setting(struct options *o, const struct option_row *row, const char *value)
{
    if (o->target.set_count == TARGET_MAX_SET) {
        return "fewer connection options on the command line; move some to console.ini";
    }
    if (ARRAY_ANY(item, o->target.set, o->target.set_count,
                  item->name == row->setting && strstr(row->value, "[,...]") != NULL)) {
        return "one list, separated by commas, instead of a repeated option";
    }
    o->target.set[o->target.set_count++] = (struct target_option){row->name, row->setting, value};
    return value[0] == '\0' ? row->value : NULL;
}

/* Returns NULL if the value is valid, otherwise a description of the expected value. */
static const char *store_option(struct options *o, const struct option_row *row, const char *value)
{
    if (row->parse != NULL) {
        return row->parse(o, value);
    }
    if (row->setting != NULL) {
        return store_setting(o, row, value);
    }
    void *field = (char *)o + row->field_offset;
    if (row->value == NULL) {
        *(bool *)field = true;
        return NULL;
    }
    *(const char **)field = value;
    return value[0] == '\0' ? row->value : NULL;
}

struct given_option {
    const struct option_row *row;
    const char *value; /* "" for a flag. */
    bool by_letter;
};

/* The command line, split into options and other words. */
struct arguments {
    struct given_option options[MAX_GIVEN_OPTIONS];
    int option_count;
    const char *words[COMMANDS_MAX_WORDS];
    int word_count;
    const struct command *command; /* The command whose forms an option may select, or NULL. */
    /* The form that an option has selected, or NULL, and the option's value if it has one. */
    const struct command *form;
    const char *form_value;
};

static void report_unknown_option(const char *word, struct err_text *text)
{
    const char *nearest = NULL;
    int fewest = INT_MAX;
    char *name = TEXT_FORMAT("%.*s", (int)strcspn(word, "="), word);
    const char *bare = name + strspn(name, "-");
    char *first_word = TEXT_FORMAT("%.*s", (int)strcspn(bare, "-"), bare);
    for (const struct option_row *row = rows; row->name != NULL; row++) {
        int count = command_typo_count(bare, row->name);
        /* The first word may be an option, as in --timeout-ms. */
        count = count < 0 && strcmp(first_word, row->name) == 0 ? 1 : count;
        if (count >= 0 && count < fewest) {
            fewest = count;
            nearest = row->name;
        }
    }
    const char *command = command_find_by_keywords(command_table(), COMMAND_IN_SHELL, name);
    if (strstr(bare, "-json-file") != NULL || strcmp(bare, "from-file") == 0) {
        err_set(text, "unknown option %.80s; pass the file as @FILE, and see --help", name);
    } else if (nearest != NULL) {
        err_set(text, "unknown option %.80s; did you mean --%s?", name, nearest);
    } else if (command != NULL) {
        err_set(text, "unknown option %.80s; did you mean the command \"%s\"?", name, command);
    } else {
        err_set(text, "unknown option %.80s; see --help", name);
    }
}

/* Reads the option at argv[1] and leaves optind at the argument after it. */
static enum err read_option(int argc, char **argv, struct given_option *out, struct err_text *text)
{
    char letters[TEXT_MAX] = "+:";
    struct option long_options[OPTION_COUNT + 1] = {{0}};
    for (int i = 0; i < OPTION_COUNT; i++) {
        int has_arg = rows[i].value == NULL     ? no_argument
                      : rows[i].value[0] == '[' ? optional_argument
                                                : required_argument;
        long_options[i] = (struct option){rows[i].name, has_arg, NULL, FIRST_LONG_OPTION + i};
        if (rows[i].letter != 0) {
            text_add(letters, "%c%.*s", rows[i].letter, has_arg, "::");
        }
    }
    optind = 0; /* Resets the internal state of getopt_long. */
    int result = getopt_long(argc, argv, letters, long_options, NULL);
    int code = result == '?' || result == ':' ? optopt : result;
    const struct option_row *row = rows;
    while (row->name != NULL && code != FIRST_LONG_OPTION + (row - rows) &&
           (code == 0 || code != row->letter)) {
        row++;
    }
    if (row->name == NULL || (optind < 2 && result != '?')) {
        report_unknown_option(argv[1], text);
    } else if (result == '?') {
        err_set(text, "--%s takes no value", row->name);
    } else if (result == ':') {
        err_set(text, "--%s needs a value: %s", row->name, row->value);
    } else {
        *out = (struct given_option){row, text_or(optarg, ""), code < FIRST_LONG_OPTION};
        return ERR_NONE;
    }
    return ERR_INVALID;
}

static const struct command *find_form(const struct arguments *a, const char *option)
{
    return a->command == NULL ? NULL : command_find_form(a->command, option);
}

static enum err select_form(struct arguments *a, const struct command *form, const char *value,
                            struct err_text *text)
{
    const char *option = command_form_option(form);
    if (a->form == form) {
        return ERR_FAIL(text, ERR_INVALID, "%s is given twice", option);
    }
    if (a->form != NULL) {
        return ERR_FAIL(text, ERR_INVALID, "%s and %s cannot be combined; run two commands",
                        command_form_option(a->form), option);
    }
    a->form = form;
    a->form_value = value;
    return ERR_NONE;
}

/* Reads the option at argv[*at], and moves *at to its last word. */
static enum err take_option(int argc, char **argv, int *at, struct arguments *a,
                            struct err_text *text)
{
    const struct command *form = find_form(a, argv[*at]);
    if (form != NULL) {
        const char *equals = strchr(argv[*at], '=');
        bool value_follows = form->option_has_value && equals == NULL && *at + 1 < argc &&
                             !command_word_is_option(argv[*at + 1]);
        return select_form(a, form,
                           value_follows    ? argv[++*at]
                           : equals != NULL ? equals + 1
                                            : NULL,
                           text);
    }
    struct given_option *g = &a->options[a->option_count];
    RETURN_IF_ERROR(read_option(argc - *at + 1, argv + *at - 1, g, text));
    *at += optind - 2;
    /* A form's option may also be in the table, and then has its letter, as -p for --partitions. */
    form = find_form(a, TEXT_FORMAT("--%s=", g->row->name));
    a->option_count += form == NULL;
    return form == NULL ? ERR_NONE : select_form(a, form, g->value, text);
}

/* Reports the first error, but reads on, because the command decides the exit status. */
static enum err split_arguments(int argc, char **argv, struct arguments *out, struct err_text *text)
{
    bool options_ended = false;
    enum err e = ERR_NONE;
    /* Collect positional arguments by hand, because getopt_long would mistake a negative number
     * (such as the offset shift -20) for an option. */
    for (int i = 1; i < argc; i++) {
        struct err_text *first_error = e == ERR_NONE ? text : NULL;
        /* After a command's name, "-" stands for standard input. */
        bool is_word = options_ended || !command_word_is_option(argv[i]) ||
                       (out->word_count > 0 && strcmp(argv[i], "-") == 0);
        if (out->option_count == MAX_GIVEN_OPTIONS ||
            (out->word_count == OPTIONS_MAX_WORDS && is_word)) {
            return ERR_FAIL(first_error, ERR_INVALID,
                            "too many arguments: a command has at most %d words and %d options",
                            OPTIONS_MAX_WORDS, MAX_GIVEN_OPTIONS);
        }
        if (is_word) {
            out->words[out->word_count++] = argv[i];
        } else if (strcmp(argv[i], "--") == 0) {
            options_ended = true;
        } else if (take_option(argc, argv, &i, out, first_error) != ERR_NONE) {
            e = ERR_INVALID;
        }
    }
    return e;
}

/* The option of a form may precede the command's name, so a first pass looks only for that. */
static const struct command *find_named_command(int argc, char **argv)
{
    struct arguments a = {0};
    struct command_call call;
    (void)split_arguments(argc, argv, &a, NULL);
    int first = a.word_count > 0 && str_equal(a.words[0], "help");
    return command_resolve_name(command_table(), a.words + first, a.word_count - first, &call)
               ? call.command
               : NULL;
}

/* Finds the command. Returns false if there is none. */
static bool resolve_command(const struct arguments *a, struct command_call *call)
{
    if (a->word_count == 0) {
        *call = (struct command_call){.command = &command_table_default};
        return true;
    }
    if (!command_resolve_name(command_table(), a->words, a->word_count, call)) {
        return false;
    }
    call->command = a->form != NULL ? a->form : call->command;
    if (a->form_value != NULL) {
        call->words[call->count++] = a->form_value;
    }
    return command_is_available(call->command, COMMAND_IN_SHELL);
}

static void report_unknown_command(const struct arguments *a, struct err_text *text)
{
    const char *word = a->words[0];
    if (strchr(word, ':') != NULL) {
        err_set(text, "unknown command %.80s; to connect to a broker, use -b %.80s", word, word);
    } else {
        command_explain_unknown(command_table(), COMMAND_IN_SHELL, a->words, a->word_count, text);
    }
}

/* Returns the row that `g` means for the command, because options may share a letter. */
static const struct option_row *row_for(const struct given_option *g, const struct command *c)
{
    for (const struct option_row *row = rows; g->by_letter && row->name != NULL; row++) {
        if (row->letter == g->row->letter && option_applies(row, c)) {
            return row;
        }
    }
    return g->row;
}

/* Returns true if the option would silently replace the value of an earlier one. A general option
 * may, so that a command line can override a shell alias. */
static bool replaces_value(const struct arguments *a, const struct given_option *g,
                           const struct option_row *row)
{
    return !row->is_general && row->parse == NULL &&
           ARRAY_ANY(earlier, a->options, g - a->options,
                     strcmp(earlier->row->name, g->row->name) == 0 &&
                         strcmp(earlier->value, g->value) != 0);
}

/* Stores the options that `c` accepts, and reports the first that it would have to ignore. */
static enum err store_options(struct options *o, const struct arguments *a, const struct command *c,
                              struct err_text *text)
{
    for (const struct given_option *g = a->options; g < a->options + a->option_count; g++) {
        const struct option_row *row = row_for(g, c);
        if (!option_applies(row, c)) {
            if (c->name[0] == '\0') {
                err_set(text, "--%s needs a command; see --help", row->name);
            } else {
                err_set(text, "--%s does not apply to %s; see barnabas %s --help", row->name,
                        c->name, c->name);
            }
            return ERR_INVALID;
        }
        if (replaces_value(a, g, row)) {
            return ERR_FAIL(text, ERR_INVALID, "--%s is given twice; use it once, as --%s %s",
                            row->name, row->name, row->value);
        }
        o->records.has_protobuf_option |= starts_with(text_or(row->setting, ""), "protobuf.");
        const char *expected = store_option(o, row, g->value);
        if (expected != NULL) {
            return ERR_FAIL(text, ERR_INVALID, "--%s %.80s: expected %s", row->name, g->value,
                            expected);
        }
    }
    return ERR_NONE;
}

static void set_words(struct options *o, const char *const words[], int count)
{
    for (int i = 0; i < OPTIONS_MAX_WORDS; i++) {
        o->words[i] = i < count ? words[i] : "";
    }
    o->word_count = count;
}

enum err options_merge_new_topic(struct options *o, struct err_text *text)
{
    const char *words[2 * OPTIONS_MAX_WORDS + 2] = {o->words[0]};
    const char *counts[] = {o->new_topic.partitions, o->new_topic.replicas};
    int count = 1;
    int next = 1;
    for (int i = 0; i < 2; i++) {
        bool positional = next < o->word_count && strchr(o->words[next], '=') == NULL;
        if (positional && counts[i] != NULL) {
            return ERR_FAIL(text, ERR_INVALID, "topic create: the number of %s is given twice",
                            i == 0 ? "partitions" : "replicas");
        }
        words[count++] = positional ? o->words[next++] : counts[i] != NULL ? counts[i] : "-1";
    }
    while (next < o->word_count) {
        words[count++] = o->words[next++];
    }
    for (int i = 0; i < o->new_topic.config_count; i++) {
        words[count++] = o->new_topic.configs[i];
    }
    if (count >= OPTIONS_MAX_WORDS) {
        return ERR_FAIL(text, ERR_INVALID,
                        "topic create: too many settings; add the others with topic alter");
    }
    set_words(o, words, count);
    return ERR_NONE;
}

enum err options_merge_prune(struct options *o, struct err_text *text)
{
    if (o->prune) {
        o->words[o->word_count++] = text_or(o->prefix, "");
    }
    err_set(text, "--prefix limits --prune, which is not given");
    return o->prefix != NULL && !o->prune ? ERR_INVALID : ERR_NONE;
}

enum err options_merge_measure(struct options *o, struct err_text *text)
{
    if (o->measure != NULL) {
        o->words[o->word_count++] = o->measure;
    }
    err_set(text, "the measure is given twice; use either the argument or --by");
    return o->word_count > 1 ? ERR_INVALID : ERR_NONE;
}

enum err options_merge_dead_letter(struct options *o, struct err_text *text)
{
    if (o->dead_letter != NULL) {
        o->words[o->word_count++] = o->dead_letter;
    }
    err_set(text, "the dead-letter topic is given twice; use either the argument or --dead-letter");
    return o->word_count > 4 ? ERR_INVALID : ERR_NONE;
}

enum err options_take_replay_argument(struct options *o, UNUSED struct err_text *text)
{
    o->replay = o->words[0];
    return ERR_NONE;
}

enum err options_require_dry_run_for_csv(struct options *o, struct err_text *text)
{
    err_set(text, "%s: --format csv requires --dry-run", o->command->name);
    return o->format == FORMAT_CSV && !o->dry_run ? ERR_INVALID : ERR_NONE;
}

bool options_format_applies(enum output_format format, const struct command *c)
{
    return format == FORMAT_TABLE || format == FORMAT_JSON ||
           (format == FORMAT_CSV && c->view != NULL) ||
           command_list_contains(c->formats, format_names[format]);
}

static enum err prepare_command(struct options *o, struct err_text *text)
{
    const struct command *c = o->command;
    if (command_is_action(c) && o->list.filter != NULL) {
        if (o->word_count == OPTIONS_MAX_WORDS ||
            (o->word_count > 0 && strchr(c->synopsis, ' ') == NULL)) {
            return ERR_FAIL(text, ERR_INVALID, "%s takes either a name or --filter", c->name);
        }
        /* An unset shell variable must not select everything. */
        if (o->list.filter[strspn(o->list.filter, " ")] == '\0') {
            return ERR_FAIL(text, ERR_INVALID, "--filter is empty; to select all, use --filter .");
        }
        memmove(o->words + 1, o->words, (size_t)o->word_count++ * sizeof *o->words);
        o->words[0] = MARKED_ARGUMENT;
    }
    struct command form = command_for_arguments(c, o->words, o->word_count);
    if (!command_check_count(&form, o->word_count, text)) {
        return ERR_INVALID;
    }
    if (!options_format_applies(o->format, c)) {
        return ERR_FAIL(text, ERR_INVALID, "--format %s does not apply to %s; use table or json",
                        format_names[o->format], c->name);
    }
    if (o->list.watches && o->replay != NULL) {
        return ERR_FAIL(text, ERR_INVALID, "--watch needs a live cluster; omit --replay");
    }
    o->view = c->view == NULL ? VIEW_OVERVIEW : view_id_of(c->view);
    enum err e = c->prepare == NULL ? ERR_NONE : c->prepare(o, text);
    o->has_default_sample = o->sample_ms < 0;
    o->sample_ms = o->sample_ms < 0 ? DEFAULT_SAMPLE_MS : o->sample_ms;
    return e;
}

/* Returns true if the words select a page of help that is not a command's. */
static bool names_help_page(const struct arguments *a)
{
    return a->word_count == 1 && (command_noun_named(command_table(), a->words[0]) != NULL ||
                                  strcmp(a->words[0], OPTIONS_HELP_PAGE) == 0);
}

enum err options_parse(int argc, char **argv, struct options *out, struct err_text *text)
{
    *out = (struct options){
        .timeout_ms = 5000, .interval_ms = 2000, .sample_ms = -1, .check_broker = MODEL_NO_BROKER};
    struct arguments a = {.command = find_named_command(argc, argv)};
    struct command_call call = {0};
    out->argv = argv;
    out->argc = argc;
    out->parse = options_parse;
    enum err e = split_arguments(argc, argv, &a, text);
    if (a.word_count > 0 && strcmp(a.words[0], "help") == 0) {
        memmove(a.words, a.words + 1, (size_t)--a.word_count * sizeof *a.words);
        out->help = true;
    }
    out->help = out->help || ARRAY_ANY(g, a.options, a.option_count, g->row->parse == parse_help);
    if (e == ERR_NONE && out->help && names_help_page(&a)) {
        set_words(out, a.words, 1);
        return ERR_NONE;
    }
    if (!resolve_command(&a, &call)) {
        report_unknown_command(&a, e == ERR_NONE ? text : NULL);
        return ERR_INVALID;
    }
    out->command = call.command;
    out->check = call.command->is_check;
    set_words(out, call.words, call.count);
    if (e == ERR_NONE) {
        e = store_options(out, &a, call.command, text);
    }
    return e != ERR_NONE || out->help || out->version ? e : prepare_command(out, text);
}

enum err options_parse_prompt(const struct command_call *call, struct options *out,
                              struct err_text *text)
{
    struct arguments a = {0};
    /* getopt_long does not modify the strings, and "+" keeps it from reordering them. */
    union {
        const char *words[COMMANDS_MAX_WORDS + 2];
        char *argv[COMMANDS_MAX_WORDS + 2];
    } line = {{""}};
    memcpy(line.words + 1, call->words, (size_t)call->count * sizeof *call->words);
    *out = (struct options){.command = call->command};
    if (split_arguments(call->count + 1, line.argv, &a, text) != ERR_NONE) {
        return ERR_INVALID;
    }
    for (int i = 0; i < a.option_count; i++) {
        const struct option_row *row = row_for(&a.options[i], call->command);
        if (!row->at_prompt) {
            return ERR_FAIL(text, ERR_INVALID, "--%s works only in a shell", row->name);
        }
    }
    set_words(out, a.words, a.word_count);
    RETURN_IF_ERROR(store_options(out, &a, call->command, text));
    return prepare_command(out, text);
}

static enum err apply_display_setting(void *ctx, const struct ini_entry *e, struct err_text *text)
{
    struct options *o = ctx;
    struct ui_display unused;
    bool is_theme = strcmp(e->key, "theme") == 0;
    struct ui_display *to = (is_theme ? o->theme_is_set : o->mouse_is_set) ? &unused : &o->display;
    if (is_theme ? !theme_by_name(e->value, &to->theme)
                 : strcmp(e->value, "true") != 0 && strcmp(e->value, "false") != 0) {
        return ERR_FAIL(text, ERR_INVALID, "%.300s:%d: %s = %.60s: expected %s", e->file, e->line,
                        e->key, e->value, is_theme ? THEME_NAMES : "true or false");
    }
    to->no_mouse = is_theme ? o->display.no_mouse : strcmp(e->value, "false") == 0;
    return ERR_NONE;
}

enum err options_load_display(struct options *o, struct err_text *text)
{
    return context_read_display_settings(apply_display_setting, o, text);
}
