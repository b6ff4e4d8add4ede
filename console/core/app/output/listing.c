#include "console/core/app/output/listing.h"

#include "console/core/snapshot/timeline.h"

const struct listing *listing_of(const struct view_ops *ops)
{
    static const struct listing plain = {};
    return ops->listing != nullptr ? ops->listing : &plain;
}

void listing_add_to_scope(struct view_poll *p)
{
    const struct view_target *t = p->target;
    const struct listing *listing = listing_of(t->ops);
    p->scope->topic_settings = listing->polls_topic_settings && t->section == nullptr;
    p->scope->broker_settings = listing->polls_broker_settings;
    p->scope->restart_safety = listing->polls_restart_safety && p->screen != nullptr;
    if (t->ops->source == SOURCE_HISTORY) {
        poll_scope_add_history(p->scope);
        (void)timeline_format_selection(t->events.user, t->topic, t->group,
                                        p->scope->history_selection);
    }
    FOR_EACH_EXTENSION(x, t->ops, poll) {
        (*x)->poll(p);
    }
    if (listing->poll != nullptr) {
        listing->poll(p);
    }
}

struct gaps listing_find_gaps(const struct model *m, const struct view_target *target,
                              unsigned more_parts)
{
    const struct listing *listing = listing_of(target->ops);
    struct gap_scope scope = {view_target_section(target).parts | more_parts,
                              target->section != nullptr ? target->section->needs : listing->needs,
                              target->topic,
                              target->group,
                              target->broker,
                              target->events.from_ms,
                              target->events.user != nullptr};
    if (m != nullptr && listing->narrow_gaps != nullptr) {
        listing->narrow_gaps(m, &scope);
    }
    return m != nullptr && scope.parts != 0 ? gaps_find(m, &scope) : (struct gaps){};
}

void listing_print_footer(const struct gaps *gaps, FILE *to)
{
    if (gaps->counts[GAP_INCOMPLETE] > 0) {
        fprintf(to, "incomplete: %s\n", gaps->texts[GAP_INCOMPLETE]);
    }
}
