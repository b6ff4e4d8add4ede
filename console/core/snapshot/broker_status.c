#include "console/core/snapshot/broker_status.h"

#include "common/wire/features.h"
#include "console/core/snapshot/storage/dir_contents.h"

enum { OLD_METADATA_MS = 10000, FULL_DIVISOR = 50, FULL_BYTES = 256 << 20, SAME_PROBE_MS = 5000 };

const struct broker_status *broker_status_of(const struct model_broker *b)
{
    return b->status == NULL ? fields_initial(&broker_status_fields) : b->status;
}

struct broker_status *broker_status_set(struct model *draft, struct model_broker *b)
{
    ASSERT(!draft->frozen);
    if (b->status == NULL) {
        b->status = fields_new(&draft->arena, &broker_status_fields, 1);
    }
    return b->status;
}

bool model_has_recent_samples(const struct model *m)
{
    return model_live_broker_count(m) > 0 &&
           ARRAY_ALL(b, m->brokers, m->broker_count,
                     !b->alive || broker_status_of(b)->has_sent_samples);
}

bool model_has_only_kafka_apis(const struct model *m)
{
    return m != NULL && !ARRAY_ANY(b, m->brokers, m->broker_count, b->reports_statistics) &&
           ARRAY_ANY(b, m->brokers, m->broker_count, broker_status_of(b)->has_only_kafka_apis);
}

char *model_product_text(const struct model *m, char out[TEXT_MAX])
{
    int32_t level = 0;
    out[0] = '\0';
    FOR_EACH(b, m->brokers, m->broker_count) {
        const struct broker_status *s = broker_status_of(b);
        level = MAX(level, b->alive ? s->metadata_version : 0);
        if (b->reports_statistics && s->version != NULL) {
            char *own = TEXT_FORMAT("Barnabas %.*s", (int)strcspn(s->version, "+"), s->version);
            text_sanitize(out[0] == '\0' || str_equal(out, own) ? own : "Barnabas, mixed versions",
                          out);
        }
    }
    if (level == 0) {
        return model_has_only_kafka_apis(m) ? text_format(out, "Kafka API") : out;
    }
    if (out[0] != '\0') {
        return text_format(out, "Barnabas and Apache Kafka");
    }
    const char *name = feature_metadata_version_name(level);
    return name != NULL ? text_format(out, "Apache Kafka %s", name)
                        : text_format(out, "Apache Kafka, metadata.version %d", (int)level);
}

bool broker_is_slow(const struct model_broker *b, enum broker_slowness kind)
{
    const struct broker_status *s = broker_status_of(b);
    return b->alive &&
           (s->slowness[kind].is_reported || (kind == SLOW_RESPONSES && s->paused_ms > 0));
}

bool broker_is_fenced_but_running(const struct model_broker *b)
{
    enum broker_contact contact = broker_status_of(b)->contact;
    return b->fenced && (contact == CONTACT_WHILE_FENCED || contact == CONTACT_DENIED);
}

bool broker_has_old_metadata(const struct model_broker *b)
{
    int64_t lag_ms = broker_status_of(b)->metadata_lag_ms;
    return b->alive ? lag_ms >= OLD_METADATA_MS
                    : lag_ms > 0 && broker_is_fenced_but_running(b) &&
                          broker_status_of(b)->restart_step == BROKER_STEP_NONE;
}

const char *broker_absence_text(const struct model_broker *b, char out[TEXT_MAX])
{
    const struct broker_status *s = broker_status_of(b);
    if (b->alive && (s->contact == CONTACT_DENIED || s->contact == CONTACT_MISROUTED)) {
        return text_format(out, "not accessible to this console (%s)",
                           text_or(s->connect_error, ""));
    }
    return b->alive ? "not responding" : broker_state_label(b);
}

int64_t broker_response_us(const struct model_broker *b)
{
    const struct broker_status *s = broker_status_of(b);
    return s->waiting_ms >= SLOW_RESPONSE_MS ? MAX(s->response_us, s->waiting_ms * 1000)
                                             : s->response_us;
}

const char *broker_full_dir(const struct model_broker *b)
{
    const struct broker_status *s = broker_status_of(b);
    FOR_EACH(d, b->dirs, b->dir_count) {
        struct disk_account account = model_dir_account(d);
        if (account.total_bytes > 0 && disk_account_available_bytes(&account) <=
                                           (double)MIN(d->total_bytes / FULL_DIVISOR, FULL_BYTES)) {
            return d->path;
        }
    }
    /* A quota or a lack of inodes fills a directory too, which only the broker knows. */
    bool is_current = b->alive || s->read_ms >= b->dirs_read_ms ||
                      b->dirs_read_ms - s->fenced_read_ms <= SAME_PROBE_MS;
    return is_current ? s->full_dir : NULL;
}

const char *broker_hung_dir(const struct model_broker *b)
{
    return b->alive || broker_is_fenced_but_running(b) ? broker_status_of(b)->hung_dir : NULL;
}

char *broker_latency_text(int64_t latency_us, char out[TEXT_MAX])
{
    if (!model_known(latency_us)) {
        return text_number(latency_us, out);
    }
    out[0] = '\0';
    if (latency_us < 9950) {
        text_add(out, "%.1f ms", (double)latency_us / 1e3);
    } else if (latency_us < 999500) {
        text_add(out, "%.0f ms", (double)latency_us / 1e3);
    } else {
        text_add(out, "%.1f s", (double)latency_us / 1e6);
    }
    return out;
}

const char *model_broker_state(const struct model_broker *b)
{
    if (b->alive) {
        return b->unresponsive_since_ms != 0       ? "no answer"
               : broker_is_slow(b, SLOW_RESPONSES) ? "slow"
               : broker_is_slow(b, SLOW_FOLLOWER)  ? "lagging"
                                                   : "up";
    }
    return b->fenced ? "fenced" : "missing";
}

const char *broker_state_label(const struct model_broker *b)
{
    static const char *const steps[] = {[BROKER_STEP_STOPPING] = "stopping",
                                        [BROKER_STEP_DOWN] = "down",
                                        [BROKER_STEP_STARTING] = "starting",
                                        [BROKER_STEP_NOT_SERVING] = "fenced",
                                        [BROKER_STEP_CATCHING_UP] = "catching up"};
    const struct broker_status *s = broker_status_of(b);
    if (s->restart_step == BROKER_STEP_BACK && s->paused_ms > 0) {
        return "back";
    }
    if (s->restart_step != BROKER_STEP_NONE && s->restart_step != BROKER_STEP_BACK) {
        return steps[s->restart_step];
    }
    /* A broker that was fenced for its full disk may still be running. */
    return b->alive || broker_is_fenced_but_running(b) || (b->fenced && broker_full_dir(b) != NULL)
               ? model_broker_state(b)
               : "down";
}
