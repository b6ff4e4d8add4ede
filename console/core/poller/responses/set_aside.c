#include "console/core/poller/responses/set_aside.h"

#include "common/base/crc32c.h"
#include "console/core/snapshot/draft.h"

static void add_total(struct arena *arena, struct set_aside_report *r,
                      const struct describe_set_aside_response_total *total)
{
    bool is_stray = total->kind == SET_ASIDE_UNASSIGNED || total->kind == SET_ASIDE_STRAY;
    bool is_unexplained = total->state == SET_ASIDE_UNEXPLAINED;
    if (total->state == SET_ASIDE_ERASING ||
        !(is_unexplained || is_stray || total->kind == SET_ASIDE_DISCARDED)) {
        return;
    }
    struct set_aside_tally *tally = is_unexplained ? &r->unexplained : &r->kept;
    tally->count = MIN(tally->count + MAX(total->item_count, 0), INT32_MAX);
    tally->bytes = model_sum(tally->bytes, MAX(total->size_bytes, 0));
    if (wire_str_is(total->topic, "__transaction_state") ||
        wire_str_is(total->topic, "__remote_log_metadata")) {
        tally->unadoptable = wire_str_dup(arena, total->topic);
    } else {
        tally->has_adoptable |= is_stray;
    }
}

static struct set_aside_entry read_item(struct arena *arena, int32_t broker,
                                        const struct describe_set_aside_response_item *from)
{
    uint32_t hash = crc32c_extend((uint32_t)broker, from->log_dir.data, (size_t)from->log_dir.size);
    hash = crc32c_extend(hash, from->name.data, (size_t)from->name.size);
    /* A later release may have more kinds and states. */
    uint8_t kind = (uint8_t)from->kind;
    uint8_t state = (uint8_t)from->state;
    return (struct set_aside_entry){
        .id = arena_printf(arena, "%08x", (unsigned)hash),
        .broker = broker,
        .log_dir = wire_str_dup(arena, from->log_dir),
        .name = wire_str_dup(arena, from->name),
        .kind = kind < SET_ASIDE_KINDS ? (enum set_aside_kind)kind : SET_ASIDE_STRAY,
        .state = state < SET_ASIDE_STATES ? (enum set_aside_state)state : SET_ASIDE_UNCHECKED,
        .topic = wire_str_dup(arena, from->topic),
        .topic_id = from->topic_id,
        .partition = from->partition < 0 ? MODEL_NONE : from->partition,
        .owner = wire_str_dup(arena, from->owner),
        .reason = wire_str_dup(arena, from->reason),
        .size_bytes = MAX(from->size_bytes, 0),
        .since_ms = from->since_ms < 0 ? MODEL_NONE : from->since_ms,
        .expires_ms = from->expires_ms < 0 ? MODEL_NONE : from->expires_ms};
}

void apply_set_aside_page(struct model *draft, int32_t broker, struct set_aside_report *r,
                          const struct describe_set_aside_response *page)
{
    struct arena *arena = &draft->arena;
    DRAFT_RESERVE(draft, r->items, r->item_count, r->item_count + page->items.count);
    DRAFT_RESERVE(draft, r->deleted, r->deleted_count,
                  r->deleted_count + page->deleted_files.count);
    FOR_EACH_ITEM(file, page->deleted_files) {
        r->deleted[r->deleted_count++] =
            (struct set_aside_entry){.broker = broker,
                                     .topic = wire_str_dup(arena, file->topic),
                                     .topic_id = file->topic_id,
                                     .partition = file->partition,
                                     .size_bytes = MAX(file->size_bytes, 0)};
    }
    FOR_EACH_ITEM(item, page->items) {
        r->items[r->item_count++] = read_item(arena, broker, item);
        add_total(arena, r,
                  &(struct describe_set_aside_response_total){item->topic, item->kind, item->state,
                                                              1, item->size_bytes});
    }
    FOR_EACH_ITEM(total, page->totals) {
        add_total(arena, r, total);
    }
    r->is_measured &= page->is_measured;
    r->offline_dirs = page->offline_dirs;
    r->is_truncated = page->next_cursor.size > 0;
    r->page_count++;
}
