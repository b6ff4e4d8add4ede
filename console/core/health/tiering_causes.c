/* Describes failures of remote storage. */
#include "console/core/health/condition_causes.h"

#include "console/core/snapshot/broker_status.h"

enum { MAX_LISTED_BROKERS = 5 };

/* Sets *first to the first of the counted partitions, if there is one. */
static int64_t find_failing_partitions(const struct model *m, const struct model_partition **first)
{
    int64_t count = 0;
    for (int i = 0; i < m->topic_count; i++) {
        FOR_EACH(p, m->topics[i].partitions, model_active_count(&m->topics[i])) {
            const struct model_broker *leader =
                tiering_partition_is_failing(p) ? model_find_broker(m, p->leader) : NULL;
            if (leader != NULL && !tiering_broker_is_failing(leader) && count++ == 0) {
                *first = p;
            }
        }
    }
    return count;
}

int64_t tiering_count_failing_partitions(const struct model *m)
{
    const struct model_partition *first = NULL;
    return find_failing_partitions(m, &first);
}

/* A broker's message has its remedy after a semicolon. It replaces the general advice, because a
 * narrow window cuts off the end of the symptoms. */
static void add_failure(struct model_cause *cause, const struct tiering_failure *failure)
{
    const char *message = text_or(failure->message, "see the broker's log");
    const char *remedy = strstr(message, "; ");
    cause->since_ms = failure->since_ms;
    text_add(cause->symptoms, "%.*s", remedy != NULL ? (int)(remedy - message) : TEXT_MAX, message);
    if (remedy != NULL) {
        text_format(cause->remedy, "%s", remedy + 2);
    }
}

void tiering_describe_brokers(const struct model *m, struct model_cause *cause)
{
    const struct model_broker *first = NULL;
    char ids[TEXT_MAX] = "";
    int count = 0;
    for (int i = 0; i < m->broker_count; i++) {
        if (tiering_broker_is_failing(&m->brokers[i]) && ++count <= MAX_LISTED_BROKERS) {
            text_add(ids, "%s%d", first == NULL ? "" : ", ", (int)m->brokers[i].id);
            first = first == NULL ? &m->brokers[i] : first;
        }
    }
    if (first == NULL) {
        return;
    }
    if (count > MAX_LISTED_BROKERS) {
        text_add(ids, " and %d more", count - MAX_LISTED_BROKERS);
    }
    text_add(cause->what, "broker%s %s cannot write to remote storage", text_plural(count), ids);
    if (count > 1) {
        text_add(cause->symptoms, "on broker %d, ", (int)first->id);
    }
    add_failure(cause, &broker_status_of(first)->remote_storage_failure);
}

void tiering_describe_partitions(const struct model *m, struct model_cause *cause)
{
    const struct model_partition *first = NULL;
    int64_t count = find_failing_partitions(m, &first);
    if (first != NULL) {
        text_add(cause->what, "tiering of %s-%d", first->topic->name, (int)first->partition);
        cause_add_partition(cause, first->topic->name, first->partition);
        if (count > 1) {
            text_add(cause->what, " and %s other partition%s", TEXT_COUNT(count - 1),
                     count == 2 ? "" : "s");
        }
        text_add(cause->what, " is failing");
        add_failure(cause, &first->tiering->failure);
    }
}
