#include "console/features/records/commands/record_options.h"

#include "console/base/units.h"
#include "console/core/text/shared_options.h"
#include "console/features/records/scan/query.h"

static const char *parse_idle_timeout(void *member, const char *value)
{
    return parameter_read_seconds(value, 0.001, INT32_MAX, member)
               ? nullptr
               : "a number of seconds, at least 0.001";
}

static const char *parse_copy_rate(void *member, const char *value)
{
    struct record_options *r = member;
    char *end = nullptr;
    r->rate = strtoll(value, &end, 10);
    /* Without the B, 10k could mean records or bytes. */
    r->rate_is_bytes = strpbrk(value, "bB") != nullptr && text_parse_size(value, &r->rate);
    return (r->rate_is_bytes || *end == '\0') && r->rate > 0 ? nullptr
           : text_names_bits(value)
               ? SIZE_IN_BYTES_USAGE
               : "records per second, such as 500, or a size per second, such as 10MB";
}

static const char *parse_limit(void *member, const char *value)
{
    int64_t *limit = member;
    char *end = nullptr;
    *limit = strtoll(value, &end, 10);
    return *end == '\0' && *limit > 0 ? nullptr : "a positive number of records";
}

const struct parameter record_options_parameters[] = {
    {OPTION_ALLOW_EXPIRY, STORED_IN(struct record_options, allows_expiry)},
    {OPTION_FROM, STORED_IN(struct record_options, from)},
    {OPTION_TO, STORED_IN(struct record_options, to)},
    {"partition", 'p', "NUMBER", "use only this partition",
     STORED_IN(struct record_options, partition), .at_prompt = true},
    {"key", 'k', "KEY", "the whole key to search for or to produce",
     STORED_IN(struct record_options, key), .at_prompt = true},
    {"value", 0, "TEXT", "text to search for in the value, or the value to produce",
     STORED_IN(struct record_options, value), .at_prompt = true},
    {"jq", 0, "EXPRESSION",
     "filter or reshape records, such as 'select(.value.total > 100) | .key'. The input has topic, "
     "partition, offset, timestamp, transaction, key, value, headers and decoded",
     STORED_IN(struct record_options, jq)},
    {"header", 'H', "NAME[=VALUE]", "a header to search for or to produce; may be repeated",
     STORED_IN(struct record_options, headers), .max_count = QUERY_MAX_TERMS, .at_prompt = true},
    {"text", 0, "TEXT", "text to search for in the key, the value and the headers; may be repeated",
     STORED_IN(struct record_options, texts), .max_count = QUERY_MAX_TERMS, .at_prompt = true},
    {"no-decode", 0, nullptr, "do not decode keys and values that have a schema",
     STORED_IN(struct record_options, no_decode)},
    {"input-format", 0, "lines|json",
     "what standard input holds: a value on each line, or the output of topic consume --format "
     "json (default: detected from the first line, and required if that is doubtful)",
     STORED_IN(struct record_options, input_format)},
    {"to-context", 0, "NAME",
     "the destination's cluster in console.ini (default: the same cluster)",
     STORED_IN(struct record_options, to_context), .position = 1110},
    {"keep-partitions", 0, nullptr,
     "keep each record's partition number instead of hashing its key",
     STORED_IN(struct record_options, keep_partitions)},
    {"partitioner", 0, "NAME",
     "the hash for keys: murmur2 (Java), crc32 (librdkafka), fnv1a (Sarama) or fnv1a-masked "
     "(default: detected from recent keys)",
     STORED_IN(struct record_options, partitioner)},
    {"new-timestamps", 0, nullptr,
     "give the records the current time instead of their own timestamps",
     STORED_IN(struct record_options, new_timestamps)},
    {"rate", 0, "COUNT|SIZE", "the most records, such as 500, or bytes, such as 10MB, per second",
     STORED_IN_WHOLE(struct record_options), .parse = parse_copy_rate},
    {"continue", 0, "FILE", "continue a copy from the state file that it named",
     STORED_IN(struct record_options, resume)},
    {"follow", 'f', nullptr, "keep printing new records; --from defaults to -10",
     STORED_IN(struct record_options, follow)},
    {"limit", 'n', "COUNT", "stop after this many records", STORED_IN(struct record_options, limit),
     .parse = parse_limit, .at_prompt = true},
    {"committed", 0, nullptr, "omit aborted and uncommitted records instead of marking them",
     STORED_IN(struct record_options, committed)},
    {"uncommitted", 0, nullptr,
     "print aborted and uncommitted records even where the output cannot mark them",
     STORED_IN(struct record_options, uncommitted)},
    {"idle-timeout", 0, "SECONDS", "with --follow, stop once no record has arrived for this long",
     STORED_IN(struct record_options, idle_timeout_ms), .parse = parse_idle_timeout},
    {"as-group", 0, "GROUP",
     "start at the group's committed offsets, or without one at --from, and commit what was read; "
     "the group must have no members",
     STORED_IN(struct record_options, group)},
    {"auto-create", 0, nullptr,
     "wait for a missing topic, and let the broker create it if auto.create.topics.enable is true",
     STORED_IN(struct options, target.auto_creates)},
    {"key-separator", 0, "TEXT",
     "split each record into key and value at the first TEXT; with --format raw, print TEXT "
     "between the --columns (default: a tab)",
     STORED_IN(struct record_options, key_separator)},
    {"value-schema", 0, "SCHEMA",
     "encode each value, given as JSON, with a schema of the registry: an id, SUBJECT[:VERSION], "
     "or latest for the subject TOPIC-value",
     STORED_IN(struct record_options, value_schema)},
    {"key-schema", 0, "SCHEMA", "like --value-schema, for keys",
     STORED_IN(struct record_options, key_schema)},
    {"no-validate", 0, nullptr,
     "produce values that their schema can encode but does not allow, such as one that violates a "
     "JSON Schema or an Avro logical type; a schema's rules, such as encryption, are never "
     "skipped. "
     "A copy keeps schema ids that do not mean the same in the destination's registry",
     STORED_IN(struct record_options, no_validate)},
    {"tombstone", 0, nullptr, "produce a null value, which deletes --key from a compacted topic",
     STORED_IN(struct record_options, tombstone)},
    {.name = nullptr},
};
