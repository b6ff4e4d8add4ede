/* Small operations on the mirror's state that all of its parts use. */
#include "common/base/crc32c.h"
#include "console/features/mirror/copy/mirror_internal.h"

void mirror_log(const struct mirror *m, bool is_warning, const char *format, ...)
{
    char text[2 * TEXT_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    m->options.log(m->options.ctx, is_warning, text);
}

bool mirror_set_text(char **slot, const char *text)
{
    text = text != NULL && text[0] != '\0' ? text : NULL;
    if (str_equal(*slot, text)) {
        return false;
    }
    mem_free(*slot);
    *slot = text != NULL ? mem_strdup(text) : NULL;
    return text != NULL;
}

/* A request that is no longer sent, as to a broker that has left, has stopped failing. */
static bool is_failure_current(const struct mirror *m, const struct lasting_failure *failure)
{
    enum { LONGEST_PAUSE_MS = 20000 };
    return failure->text[0] != '\0' &&
           mirror_now_ms(m) - failure->last_ms <= MIRROR_TIMEOUT_MS + LONGEST_PAUSE_MS;
}

static const char *lasting_failure_text(const struct mirror *m,
                                        const struct lasting_failure *failure)
{
    return is_failure_current(m, failure) &&
                   failure->last_ms - failure->first_ms >= MIRROR_LASTING_FAILURE_MS
               ? failure->text
               : NULL;
}

void mirror_note_outcome(const struct mirror *m, struct lasting_failure *failure, const char *error)
{
    bool was_lasting = lasting_failure_text(m, failure) != NULL;
    if (!is_failure_current(m, failure)) {
        failure->first_ms = mirror_now_ms(m);
    }
    failure->last_ms = mirror_now_ms(m);
    text_format(failure->text, "%s", text_or(error, ""));
    /* One line has already said that a whole cluster does not answer. */
    if (!was_lasting && lasting_failure_text(m, failure) != NULL &&
        m->clusters[SOURCE].failure == NULL && m->clusters[DESTINATION].failure == NULL) {
        mirror_log(m, true, "%s", failure->text);
    }
}

const char *mirror_find_lasting_failure(const struct mirror *m)
{
    FOR_EACH(c, m->clusters, SIDE_COUNT) {
        FOR_EACH(request, c->failing_requests, c->failing_request_count) {
            if (lasting_failure_text(m, &request->failure) != NULL) {
                return request->failure.text;
            }
        }
    }
    return lasting_failure_text(m, &m->start_failure);
}

const char *mirror_side_name(enum side side)
{
    return side == SOURCE ? "source" : "destination";
}

char *mirror_error_text(const struct client_result *result, enum kafka_error error,
                        struct wire_str message, char out[TEXT_MAX])
{
    if (result->response == NULL) {
        return text_format(out, "%s", result->error_message);
    }
    text_format(out, "%s", kafka_error_name(error));
    if (message.size > 0) {
        text_add(out, ": %.*s", MIN(message.size, TEXT_MAX), message.data);
    }
    return out;
}

void mirror_wake(struct mirror *m)
{
    uv_timer_start(&m->wake, m->run, 0, 0);
}

struct topic *mirror_find_topic(const struct mirror *m, struct wire_str name)
{
    return name.size > 0 ? HASH_GET(m->topics, name.data, name.size) : NULL;
}

int64_t mirror_checksum_cluster_id(const char *cluster_id)
{
    return crc32c(cluster_id, strlen(cluster_id));
}

bool mirror_topic_is_repartition(const struct topic *topic)
{
    return ends_with(topic->name, "-repartition");
}

void mirror_refresh_topic(struct mirror *m, struct topic *topic)
{
    topic->settings_due_ms = 0;
    m->topic_job.is_urgent = true;
}
