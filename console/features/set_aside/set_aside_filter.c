#include "console/features/set_aside/set_aside_filter.h"

#include "console/core/text/command.h"

bool set_aside_filter_parse(struct set_aside_filter *f, const char *const words[], int count,
                            struct arena *arena, struct err_text *text)
{
    enum { ID_DIGITS = 8 };
    *f = (struct set_aside_filter){.ids = arena_array(arena, (size_t)count, sizeof *f->ids),
                                   .broker = MODEL_NO_BROKER};
    for (int i = 0; i < count; i++) {
        const char *word = arena_strdup(arena, words[i]);
        if (starts_with(word, "topic=") && !ends_with(word, "=") && f->topic == NULL) {
            f->topic = word + strlen("topic=");
        } else if (starts_with(word, "broker=") && f->broker == MODEL_NO_BROKER) {
            if (!command_parse_broker(word + strlen("broker="), &f->broker, text)) {
                return false;
            }
        } else if (strlen(word) == ID_DIGITS && strspn(word, "0123456789abcdef") == ID_DIGITS) {
            f->ids[f->id_count++] = word;
        } else {
            return ERR_FAIL(
                text, false,
                "%.300s: expected an id from `barnabas set-aside list`, one topic=TOPIC "
                "or one broker=BROKER",
                word);
        }
    }
    return true;
}

bool set_aside_filter_matches(const struct set_aside_filter *f, const struct set_aside_entry *item)
{
    return (f->id_count == 0 || ARRAY_ANY(id, f->ids, f->id_count, str_equal(*id, item->id))) &&
           (f->topic == NULL || str_equal(f->topic, item->topic)) &&
           (f->broker == MODEL_NO_BROKER || f->broker == item->broker);
}

const struct set_aside_entry *set_aside_filter_find(const struct set_aside_filter *f,
                                                    const struct model *m, const char *id,
                                                    struct err_text *text)
{
    const struct set_aside_entry *found = NULL;
    err_set(text, "item %s was not found; see `barnabas set-aside list`", id);
    FOR_EACH(b, m->brokers, m->broker_count) {
        const char *gap = set_aside_report_gap(m, b);
        if (gap != NULL) {
            err_set(text, "item %s was not found, and broker %d %s", id, (int)b->id, gap);
        }
        FOR_EACH(item, set_aside_report_of(b)->items, set_aside_report_of(b)->item_count) {
            if (!str_equal(item->id, id) || !set_aside_filter_matches(f, item)) {
                continue;
            }
            if (found != NULL) {
                err_set(text, "several items have the id %s; add topic=TOPIC or broker=BROKER", id);
                return NULL;
            }
            found = item;
        }
    }
    return found;
}
