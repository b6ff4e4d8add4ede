/* The options whose values are in struct options. A command accepts those that are general, and
 * those that its row names. */
#include "console/base/units.h"
#include "console/core/app/options.h"

static const char *parse_confirm(void *options, const char *value)
{
    struct options *o = options;
    int i = FIND_INDEX(k, OPTIONS_MAX_CONFIRM, o->confirm[k] == nullptr);
    if (i < 0) {
        return "at most two --confirm options";
    }
    o->confirm[i] = value;
    return nullptr;
}

const char *const options_format_names[] = {
    [FORMAT_TABLE] = "table", [FORMAT_JSON] = "json", [FORMAT_CSV] = "csv", [FORMAT_RAW] = "raw"};

static const char *parse_format(void *member, const char *value)
{
    for (size_t i = 0; i < ARRAY_LENGTH(options_format_names); i++) {
        if (strcmp(value, options_format_names[i]) == 0) {
            *(enum output_format *)member = (enum output_format)i;
            return nullptr;
        }
    }
    return "table, json, csv or raw";
}

static const char *parse_timeout(void *options, const char *value)
{
    struct options *o = options;
    o->has_timeout = true;
    return parameter_read_seconds(value, 0.1, 3600, &o->timeout_ms)
               ? nullptr
               : "a number of seconds from 0.1 to 3600";
}

static const char *parse_sample(void *member, const char *value)
{
    return value[0] != '\0' && parameter_read_seconds(value, 0, 3600, member)
               ? nullptr
               : "a number of seconds from 0 to 3600";
}

static const char *parse_interval(void *member, const char *value)
{
    return parameter_read_seconds(value, UI_MIN_INTERVAL_MS / 1000.0, UI_MAX_INTERVAL_MS / 1000.0,
                                  member)
               ? nullptr
               : "a number of seconds from 0.5 to 600";
}

static const char *parse_help(void *options, const char *value)
{
    static const char *const names[] = {
        [HELP_USAGE] = "", [HELP_MAN] = "man", [HELP_JSON] = "json", [HELP_ALERTS] = "alerts"};
    struct options *o = options;
    int page = FIND_INDEX(i, ARRAY_LENGTH(names), str_equal(value, names[i]));
    if (page < 0) {
        return "man, json or alerts";
    }
    o->help = true;
    o->help_page = (enum help_page)page;
    return nullptr;
}

/* Kafka's tools take a plain number of bytes. */
static const char *parse_rate(void *member, const char *value)
{
    int64_t *rate = member;
    char *end = nullptr;
    *rate = strtoll(value, &end, 10);
    return (*end == '\0' || text_parse_size(value, rate)) && *rate > 0 ? nullptr
           : text_names_bits(value) ? SIZE_IN_BYTES_USAGE
                                    : "bytes per second, such as 50000000 or 50MB";
}

const struct parameter options_general[] = {
    {"bootstrap-server", 'b', "HOST:PORT[,...]", "brokers to connect to (default: 127.0.0.1:9092)",
     STORED_IN(struct options, target.bootstrap), .is_general = true, .position = 10},
    {"context", 'c', "NAME", "connect to a cluster defined in ~/.config/barnabas/console.ini",
     STORED_IN(struct options, target.context), .is_general = true},
    {"command-config", 0, "FILE", .setting = "command.config", .is_general = true},
    {"password-file", 0, "FILE", .setting = "password.file", .is_general = true},
    {"socks5", 0, "HOST:PORT", .setting = "socks5", .is_general = true},
    {"map", 0, "FROM=TO[,...]", .setting = "map", .is_general = true},
    {"read-only", 0, nullptr, "reject all changes to the cluster",
     STORED_IN(struct options, target.read_only), .is_general = true, .position = 130},
    {"standard-apis", 0, nullptr, "use only Kafka's APIs, as on Apache Kafka",
     STORED_IN(struct options, target.standard_apis), .is_general = true},
    {"replay", 0, "FILE|last", "print the last recorded state instead of connecting to a cluster",
     STORED_IN(struct options, replay)},
    {"no-recording", 0, nullptr,
     "do not record cluster state for later playback (by default the last hour, up to 64 MB, is "
     "kept in $XDG_STATE_HOME/barnabas/history)",
     STORED_IN(struct options, no_recording), .is_general = true},
    {"filter", 0, "FILTER",
     "select the rows that match all terms, such as 'orders size>1GB'. A term is a pattern, or "
     "a column with =, !=, <, <=, >, >= or ~ and a value; ! negates it",
     STORED_IN(struct options, list.filter), .position = 200},
    {"sort", 0, "COLUMN[:asc|desc]", "sort by a column; quantities descend by default",
     STORED_IN(struct options, list.sort)},
    {"columns", 0, "COLUMN[,...]|all",
     "print these columns or JSON fields; write _ for a space in a heading. Records also have "
     "value.FIELD, key.FIELD and headers.NAME",
     STORED_IN(struct options, list.columns)},
    {"watch", 0, nullptr, "print the list again after each --interval",
     STORED_IN(struct options, list.watches)},
    {"details", 0, nullptr, "also describe each listed object",
     STORED_IN(struct options, list.has_details)},
    {"sample", 0, "SECONDS",
     "the longest time that groups and brokers are observed to determine their status (default: "
     "15 to 30, or 80 for group check; 0 does not wait). Barnabas brokers remember enough to "
     "answer at once. On Apache Kafka, lists measure rates only if it is given, and the console "
     "then measures them before it opens",
     STORED_IN(struct options, sample_ms), .parse = parse_sample, .is_general = true,
     .position = 740},
    {"dry-run", 0, nullptr,
     "preview a change without making it; the broker validates new topics, partitions, settings "
     "and quotas",
     STORED_IN(struct options, dry_run)},
    {"kafka-command", 0, nullptr, "also print the equivalent command of Kafka's tools",
     STORED_IN(struct options, prints_kafka_command)},
    {"save-plan", 0, "FILE", "write the plan as a file for Kafka's tools or for @FILE",
     STORED_IN(struct options, plan_path)},
    {"save-rollback", 0, "FILE", "first write the current state as such a file",
     STORED_IN(struct options, rollback_path)},
    {"throttle", 0, "RATE",
     "first limit replication to RATE per second, like cluster throttle; for a mirror, limit its "
     "first copy (default: 100MB)",
     STORED_IN(struct options, copy.rate), .parse = parse_rate},
    {"replica-alter-log-dirs-throttle", 0, "RATE",
     "first limit moves between log directories to RATE per second",
     STORED_IN(struct options, copy.dir_rate), .parse = parse_rate},
    {"disallow-replication-factor-change", 0, nullptr,
     "refuse to change a partition's number of replicas",
     STORED_IN(struct options, copy.keeps_factor)},
    {"preserve-throttles", 0, nullptr, "keep the throttles after verify or cancel",
     STORED_IN(struct options, copy.keeps_throttles)},
    {"force", 0, nullptr, "elect at once, without a handover; unreplicated records are lost",
     STORED_IN(struct options, copy.skips_handover), .at_prompt = true},
    {"no-wait", 0, nullptr,
     "hand all the work to the cluster and exit, instead of following it to its end",
     STORED_IN(struct options, copy.no_wait)},
    {"confirm", 0, "NAME",
     "confirm a destructive command by repeating the name of its topic, group or broker. If "
     "console.ini marks the cluster as protected, first pass another --confirm with the cluster's "
     "name",
     .parse = parse_confirm, .at_prompt = true},
    {"format", 0, "table|json|csv|raw",
     "the output format (default: table). CSV has plain numbers without units, raw has only the "
     "values of committed records, and --help=json lists the JSON fields",
     STORED_IN(struct options, format), .parse = parse_format},
    {"timeout", 0, "SECONDS",
     "how long to wait for the cluster; a slow broker gets a quarter of it (default: 5)",
     .parse = parse_timeout, .is_general = true},
    {"interval", 0, "SECONDS", "refresh interval (default: 2)",
     STORED_IN(struct options, interval_ms), .parse = parse_interval},
    {"version", 0, nullptr, "print the version and exit", STORED_IN(struct options, version),
     .is_general = true, .position = 910},
    {"help", 'h', "[=man|json|alerts]",
     "print help and exit; or print the manual page, the JSON fields of all commands, or the "
     "health conditions and the alerts' runbook",
     .parse = parse_help, .is_general = true},
    {"new-password-file", 0, "FILE", "read the password to set from the first line of FILE",
     STORED_IN(struct options, new_password_file), .position = 980},
    {.name = nullptr},
};
