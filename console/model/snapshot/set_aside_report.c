#include "console/model/snapshot/set_aside_report.h"

#include "common/base/runbooks.h"
#include "console/base/advice.h"
#include "console/model/text/command.h"

const struct set_aside_report *set_aside_report_of(const struct model_broker *b)
{
    static const struct set_aside_report none;
    return b != NULL && b->alive && b->set_aside != NULL ? b->set_aside : &none;
}

const char *set_aside_report_gap(const struct model *m, const struct model_broker *b)
{
    const struct set_aside_report *r = set_aside_report_of(b);
    return m->is_recorded ? "has no list of items in a recording"
           : !b->alive    ? "is down"
           : m->unreachable_ms != 0 || b->unresponsive_since_ms != 0 ? "is not responding"
           : r->error != NULL                                        ? r->error
           : !r->is_listed       ? "has not listed its items yet"
           : !r->is_measured     ? "is still examining its items"
           : r->is_truncated     ? "has more items than the console lists"
           : r->offline_dirs > 0 ? "has an offline log directory"
                                 : NULL;
}

int64_t set_aside_count_unexplained(const struct model *m)
{
    return ARRAY_SUM(int64_t, b, m->brokers, m->broker_count,
                     set_aside_report_of(b)->unexplained.count);
}

int64_t set_aside_count_kept(const struct model *m)
{
    return ARRAY_SUM(int64_t, b, m->brokers, m->broker_count, set_aside_report_of(b)->kept.count);
}

void set_aside_describe_cause(const struct model *m, struct model_cause *out)
{
    bool is_unexplained = out->reason == MODEL_REASON_UNEXPLAINED;
    struct set_aside_tally sum = {0};
    char brokers[TEXT_MAX] = "";
    int broker_count = 0;
    FOR_EACH(b, m->brokers, m->broker_count) {
        const struct set_aside_report *r = set_aside_report_of(b);
        const struct set_aside_tally *tally = is_unexplained ? &r->unexplained : &r->kept;
        if (tally->count > 0) {
            text_add(brokers, "%s%d", broker_count++ > 0 ? ", " : "", (int)b->id);
            sum.count += tally->count;
            sum.bytes = model_sum(sum.bytes, tally->bytes);
            sum.has_adoptable |= tally->has_adoptable;
            sum.unadoptable = text_or(sum.unadoptable, tally->unadoptable);
        }
    }
    text_add(out->what, "%s %s set aside on broker%s %s",
             is_unexplained ? "unexplained data" : "stray replicas or discarded records",
             is_unexplained ? "is" : "are", text_plural(broker_count), brokers);
    text_add(out->symptoms, "%s in %s item%s%s", TEXT_SIZE(sum.bytes), TEXT_COUNT(sum.count),
             text_plural(sum.count), is_unexplained ? ", which may be the last copy" : "");
    if (is_unexplained && sum.has_adoptable) {
        text_format(out->remedy, "if the metadata is empty or old, put the current one back; ");
        advice_add(out->remedy,
                   "if it is lost (" RUNBOOK_LOST_METADATA "), run: barnabas topic adopt '*'; ");
        advice_add(out->remedy, "otherwise read and purge the items of: barnabas set-aside list");
    } else if (is_unexplained && sum.unadoptable != NULL) {
        text_format(out->remedy, "a lost cluster has left this; ");
        advice_add(out->remedy,
                   "once all its topics are adopted, run: barnabas set-aside purge topic=%s",
                   ADVICE_NAME(sum.unadoptable));
    }
}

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
