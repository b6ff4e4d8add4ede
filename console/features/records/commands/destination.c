#include "console/features/records/commands/destination.h"

#include "common/wire/kafka_error.h"
#include "console/base/clock.h"
#include "console/client/admin/configs.h"
#include "console/features/records/commands/record_options.h"
#include "console/features/records/scan/key_scan.h"
#include "console/features/records/scan/record_producer.h"
#include "console/features/records/scan/topic_client.h"

/* A topic whose settings cannot be read is trusted to keep records for this long. */
enum { ASSUMED_RETENTION_MS = 3600000 };

void destination_init(struct destination *d, struct session *session, const struct options *o,
                      struct record_producer *producer, int32_t partition, int64_t started_ms)
{
    const struct topic_client *client = record_producer_client(producer);
    *d = (struct destination){.options = record_options_of(o),
                              .client = client,
                              .partition_count =
                                  partition == ANY_PARTITION ? MAX(client->partition_count, 1) : 1,
                              .started_ms = started_ms};
    LOCAL_ARENA(arena);
    enum err e = session_connect(session, &o->target, NULL);
    ASSERT(e == ERR_NONE); /* The producer accepted the same addresses. */
    struct admin admin = {session->client, &arena, .timeout_ms = o->timeout_ms};
    d->limits_error = topic_limits_read(
        admin_describe_resource(admin, CONFIG_RESOURCE_TOPIC, client->topic, NULL), &d->limits);
    if (d->options->new_timestamps) {
        return;
    }
    record_producer_settings(producer)->keeps_timestamps = true;
    if (d->limits.uses_append_time) {
        PRINT_ERROR("warning: %s has message.timestamp.type=LogAppendTime, so it overwrites the "
                    "records' timestamps",
                    d->client->topic);
    }
}

static bool keeps_timestamps(const struct destination *d)
{
    return !d->options->new_timestamps && !d->limits.uses_append_time;
}

static int64_t max_age_ms(const struct destination *d)
{
    return d->limits_error != KAFKA_NONE ? ASSUMED_RETENTION_MS : d->limits.retention_ms;
}

bool destination_limits_age(const struct destination *d)
{
    return keeps_timestamps(d) && !d->options->allows_expiry && max_age_ms(d) != INT64_MAX;
}

static bool survives_retention(struct destination *d, const struct message *m,
                               struct err_text *error)
{
    const char *topic = d->client->topic;
    int64_t age_ms =
        keeps_timestamps(d) && m->timestamp_ms >= 0 ? d->started_ms - m->timestamp_ms : 0;
    /* The size of a compressed record is not known before its batch is built. */
    d->stored_bytes += m->codec == BATCH_NONE ? message_payload_bytes(m) : 0;
    if (d->options->allows_expiry) {
        d->expired += age_ms > d->limits.retention_ms;
        return true;
    }
    if (age_ms > max_age_ms(d) && d->limits_error != KAFKA_NONE) {
        return ERR_FAIL(error, false,
                        "the record is %s old and could expire at once, but the retention of %s "
                        "cannot be read (%s); get the right DescribeConfigs, or add "
                        "--new-timestamps or --allow-expiry",
                        TEXT_AGE(age_ms), topic, kafka_error_name(d->limits_error));
    }
    if (age_ms > max_age_ms(d)) {
        return ERR_FAIL(error, false,
                        "the record would expire at once: it is %s old, and the retention.ms of %s "
                        "is %s; add --new-timestamps, raise the retention, or accept the loss with "
                        "--allow-expiry",
                        TEXT_AGE(age_ms), topic, TEXT_AGE(d->limits.retention_ms));
    }
    if (d->stored_bytes / d->partition_count > d->limits.retention_bytes) {
        return ERR_FAIL(error, false,
                        "the first records would expire at once: %s keeps only %s in each "
                        "partition; raise its retention.bytes, or accept the loss with "
                        "--allow-expiry",
                        topic, TEXT_SIZE(d->limits.retention_bytes));
    }
    return true;
}

bool destination_accepts(struct destination *d, const struct message *m, struct err_text *error)
{
    const char *topic = d->client->topic;
    int64_t age_ms = keeps_timestamps(d) && m->timestamp_ms >= 0 ? clock_ms() - m->timestamp_ms : 0;
    if (m->partition >= d->client->partition_count) {
        err_set(error, "%s has no partition %d", topic, (int)m->partition);
    } else if (d->limits.is_compacted && m->key.raw.size < 0) {
        err_set(error, "%s is compacted, so it rejects a record without a key", topic);
    } else if (m->codec == BATCH_NONE && message_payload_bytes(m) > d->limits.max_message_bytes) {
        err_set(error, "%s rejects a record of %s; raise its max.message.bytes", topic,
                TEXT_SIZE(message_payload_bytes(m)));
    } else if (age_ms > d->limits.before_max_ms || -age_ms > d->limits.after_max_ms) {
        err_set(error,
                "%s rejects the timestamp because of its message.timestamp.%s.max.ms; use "
                "--new-timestamps",
                topic, age_ms > 0 ? "before" : "after");
    } else {
        return survives_retention(d, m, error);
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
