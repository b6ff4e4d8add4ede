/* Names the topics that would refuse their acks=1 writes while one replica is down. Apache Kafka
 * accepts those writes, so their producers may never have met a refusal. */
#include "console/core/health/condition_causes.h"

/* The rest of the line is for the count of the other topics. */
enum { NAMES_MAX_BYTES = 200 };

void acks_one_advise(const struct model_topic *t, char out[TEXT_MAX])
{
    /* With a minimum of one, acks=all would acknowledge a record that only one disk has. */
    int replica_count = (int)model_lowest_replication_factor(t);
    const char *name = ADVICE_NAME(t->name);
    if (replica_count > 2) {
        advice_add(out, "run: barnabas topic alter %s min.insync.replicas=%d", name,
                   replica_count - 1);
    } else if (t->min_insync > 2) {
        advice_add(out, "run: barnabas topic alter %s min.insync.replicas=2", name);
        advice_add(out, "; and: barnabas topic alter %s --replication-factor 3", name);
    } else {
        advice_add(out, "to add a replica, run: barnabas topic alter %s --replication-factor 3",
                   name);
    }
    advice_add(out, "; or accept losses in a failover with acks.one.early.response=true");
}

void acks_one_describe_cause(const struct model *m, struct model_cause *out)
{
    char names[TEXT_MAX] = "";
    int count = 0;
    int omitted_count = 0;
    out->remedy[0] = '\0';
    FOR_EACH(t, m->topics, m->topic_count) {
        if (!t->has_acks_one_at_risk) {
            continue;
        }
        cause_add_object(out, CAUSE_TOPIC, t->name, 0);
        if (count++ == 0) {
            text_add(names, "%s", t->name);
            acks_one_advise(t, out->remedy);
        } else if (strlen(names) + strlen(t->name) < NAMES_MAX_BYTES) {
            text_add(names, ", %s", t->name);
        } else {
            omitted_count++;
        }
    }
    ASSERT(count > 0);
    text_add(out->what, "topic%s %s%s would refuse acks=1 writes during a restart",
             text_plural(count), names,
             omitted_count > 0 ? TEXT_FORMAT(" and %d more", omitted_count) : "");
    text_add(out->symptoms, "min.insync.replicas equals the number of replicas");
}
