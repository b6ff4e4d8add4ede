/* Records the objects and the action that the texts of a cause name. */
#include "console/core/health/condition_causes.h"

#include "console/core/snapshot/links.h"

void cause_propose(struct model_cause *c, enum advice_action_kind kind, const char *purpose,
                   const char *command)
{
    advice_propose(&c->action, c->remedy, kind, purpose, command);
}

bool cause_names(const struct model_cause *c, enum cause_object_kind kind, const char *name,
                 int64_t number)
{
    return ARRAY_ANY(o, c->objects, c->object_count,
                     o->kind == kind && o->number == number && strcmp(o->name, name) == 0);
}

void cause_add_object(struct model_cause *c, enum cause_object_kind kind, const char *name,
                      int64_t number)
{
    if (name != NULL && c->object_count < CAUSE_MAX_OBJECTS) {
        c->objects[c->object_count++] = (struct cause_object){kind, name, number};
    }
}

void cause_add_broker(struct model_cause *c, int32_t id)
{
    cause_add_object(c, CAUSE_BROKER, "", id);
}

void cause_add_partition(struct model_cause *c, const char *topic, int64_t partition)
{
    cause_add_object(c, CAUSE_PARTITION, topic, partition);
    cause_add_object(c, CAUSE_TOPIC, topic, 0);
}

struct cause_object cause_object_of_link(const struct model_link *link)
{
    return (struct cause_object){CAUSE_LINK, link->is_controller ? "controller" : "broker",
                                 (int64_t)((uint64_t)link->from << 32 | (uint32_t)link->to)};
}

void cause_add_link(struct model_cause *c, const struct model_link *link)
{
    struct cause_object object = cause_object_of_link(link);
    cause_add_object(c, object.kind, object.name, object.number);
    cause_add_broker(c, link->from);
    cause_add_broker(c, link->to);
}

void cause_add_quoted(struct model_cause *c, const struct model *m, const char *text)
{
    static const char separators[] = " ,;:()";
    for (size_t size; *text != '\0'; text += size + strspn(text + size, separators)) {
        char topic[TEXT_MAX];
        int32_t index;
        size = strcspn(text, separators);
        if (starts_with(text, "broker ") && strspn(text + size + 1, "0123456789") > 0) {
            cause_add_broker(c, (int32_t)strtol(text + size, NULL, 10));
        } else if (text_parse_partition(TEXT_FORMAT("%.*s", (int)size, text), topic, sizeof topic,
                                        &index)) {
            const struct model_topic *t = model_find_topic(m, topic);
            cause_add_partition(c, t == NULL ? NULL : t->name, index);
        }
    }
}
