#include "console/app/records/destination.h"

#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_configs.h"
#include "console/actions/record_producer.h"
#include "console/base/clock.h"
#include "console/records/key_scan.h"
#include "console/records/topic_client.h"

static char *config_value(const struct describe_configs_response_result *topic, const char *name,
                          char out[TEXT_MAX])
{
    out[0] = '\0';
    for (int32_t i = 0; topic != NULL && i < topic->configs.count; i++) {
        const struct describe_configs_response_config *c = &topic->configs.items[i];
        if (wire_str_is(c->name, name) && c->value.size > 0) {
            text_add(out, "%.*s", (int)c->value.size, c->value.data);
        }
    }
    return out;
}

static int64_t config_limit(const struct describe_configs_response_result *topic, const char *name)
{
    char text[TEXT_MAX];
    int64_t limit = strtoll(config_value(topic, name, text), NULL, 10);
    return text[0] == '\0' || limit < 0 ? INT64_MAX : limit;
}

static void on_configs(void *ctx, const struct client_result *result)
{
    struct destination *d = ctx;
    char text[TEXT_MAX];
    const struct describe_configs_response *response = result->response;
    const struct describe_configs_response_result *topic =
        response != NULL && response->results.count == 1 ? response->results.items : NULL;
    if (topic == NULL || topic->error_code != KAFKA_NONE) {
        PRINT_ERROR("warning: the retention and timestamp settings of %s were not checked: %s",
                    d->client->topic,
                    topic == NULL ? "DescribeConfigs failed" : kafka_error_name(topic->error_code));
    }
    config_value(topic, "cleanup.policy", text);
    d->is_compacted = strstr(text, "compact") != NULL;
    d->retention_ms =
        strstr(text, "delete") != NULL ? config_limit(topic, "retention.ms") : INT64_MAX;
    d->before_max_ms = config_limit(topic, "message.timestamp.before.max.ms");
    d->after_max_ms = config_limit(topic, "message.timestamp.after.max.ms");
    d->max_message_bytes = config_limit(topic, "max.message.bytes");
    d->uses_append_time =
        strcmp(config_value(topic, "message.timestamp.type", text), "LogAppendTime") == 0;
}

void destination_init(struct destination *d, struct session *session, const struct options *o,
                      struct record_producer *producer)
{
    *d = (struct destination){.options = &o->records, .client = record_producer_client(producer)};
    struct describe_configs_request_resource resource = {
        CONFIG_RESOURCE_TOPIC, wire_str(d->client->topic), {NULL, -1}};
    struct describe_configs_request body = {.resources = {&resource, 1}};
    enum err e = session_connect(session, &o->target, NULL);
    ASSERT(e == ERR_NONE); /* The producer accepted the same addresses. */
    session_call(session, cluster_any(),
                 client_request_of(WIRE_DESCRIBE_CONFIGS, &body, o->timeout_ms, on_configs, d));
    if (o->records.new_timestamps) {
        return;
    }
    record_producer_keep_timestamps(producer);
    if (d->uses_append_time) {
        PRINT_ERROR("warning: %s has message.timestamp.type=LogAppendTime, so it overwrites the "
                    "records' timestamps",
                    d->client->topic);
    }
}

bool destination_accepts(struct destination *d, const struct message *m, struct err_text *error)
{
    const char *topic = d->client->topic;
    bool keeps_time = !d->options->new_timestamps && !d->uses_append_time && m->timestamp_ms >= 0;
    int64_t age_ms = keeps_time ? clock_ms() - m->timestamp_ms : 0;
    if (m->partition >= d->client->partition_count) {
        err_set(error, "%s has no partition %d", topic, (int)m->partition);
    } else if (d->is_compacted && m->key.raw.size < 0) {
        err_set(error, "%s is compacted, so it rejects a record without a key", topic);
    } else if (m->codec == BATCH_NONE && message_payload_bytes(m) > d->max_message_bytes) {
        err_set(error, "%s rejects a record of %s; raise its max.message.bytes", topic,
                TEXT_SIZE(message_payload_bytes(m)));
    } else if (age_ms > d->before_max_ms || -age_ms > d->after_max_ms) {
        err_set(error,
                "%s rejects the timestamp because of its message.timestamp.%s.max.ms; use "
                "--new-timestamps",
                topic, age_ms > 0 ? "before" : "after");
    } else {
        if (age_ms > d->retention_ms && d->expired++ == 0) {
            PRINT_ERROR("warning: records may expire at once, before they are consumed: one is %s "
                        "old, and the retention.ms of %s is %s; use --new-timestamps",
                        TEXT_AGE(age_ms), topic, TEXT_AGE(d->retention_ms));
        }
        return true;
    }
    return false;
}

bool destination_parse_partitioner(const struct record_options *r, int32_t partition,
                                   struct partitioner_choice *choice, struct err_text *error)
{
    if (r->partitioner != NULL && (r->keep_partitions || partition != ANY_PARTITION)) {
        return ERR_FAIL(
            error, false,
            "--partitioner cannot be combined with --keep-partitions or a destination partition");
    }
    if (r->keep_partitions) {
        choice->partitioner = PARTITIONER_KEEP;
    } else if (r->partitioner == NULL) {
        return true;
    } else if (!partitioner_parse(r->partitioner, &choice->partitioner) ||
               choice->partitioner == PARTITIONER_KEEP) {
        return ERR_FAIL(error, false,
                        "--partitioner %.80s: expected murmur2, crc32, fnv1a or fnv1a-masked",
                        r->partitioner);
    }
    text_add(choice->text, "partitioner: %s, as requested", partitioner_name(choice->partitioner));
    return true;
}

static void on_keys_scanned(void *session)
{
    session_stop(session);
}

struct key_scan *destination_scan_keys(struct session *session, const struct options *o,
                                       const char *topic)
{
    uv_update_time(&session->loop); /* The caller may have waited for its input. */
    struct key_scan *scan =
        key_scan_new(&session->loop, &o->target, topic, o->timeout_ms, on_keys_scanned, session);
    while (!scan->is_finished) {
        session_run(session);
    }
    return scan;
}

void destination_print_partitioner(const struct options *o, const struct partitioner_choice *choice)
{
    if (choice->verdict != PARTITIONER_DECIDED) {
        PRINT_ERROR("warning: %s; --partitioner selects another", TEXT_SAFE(choice->text));
    } else if (o->dry_run && choice->text[0] != '\0') {
        PRINT_ERROR("%s", TEXT_SAFE(choice->text));
    }
}
