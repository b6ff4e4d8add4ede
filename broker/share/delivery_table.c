#include "broker/share/delivery_table.h"

/* A period lasts until this many records are finished. Otherwise the recent counts of a queue with
 * one job a minute could never show that all of its jobs fail. */
enum { PERIOD_MIN_RECORDS = 10 };

void delivery_table_init(struct delivery_table *table)
{
    *table = (struct delivery_table){0};
    change_table_init(&table->entries);
    change_table_init(&table->group_slots);
    list_init(&table->closed);
}

/* Any closed entry may be the only one that keeps its group. */
static int64_t closed_bytes_of(const struct delivery_entry *entry)
{
    return (int64_t)(sizeof *entry + sizeof *entry->group + entry->group->hh.keylen);
}

static void drop(struct delivery_table *table, struct delivery_entry *entry)
{
    struct delivery_group *group = entry->group;
    ASSERT(!list_empty(&entry->closed_node));
    table->closed_bytes -= closed_bytes_of(entry);
    list_remove(&entry->closed_node);
    change_table_remove(&table->entries, entry->slot);
    HASH_DEL(group->entries, entry);
    mem_free(entry);
    if (group->entries == NULL) {
        change_table_remove(&table->group_slots, group->slot);
        HASH_DEL(table->groups, group);
        mem_free(group);
    }
}

void delivery_table_expire(struct delivery_table *table, int64_t now_ms)
{
    while (!list_empty(&table->closed)) {
        struct delivery_entry *oldest =
            CONTAINER_OF(table->closed.next, struct delivery_entry, closed_node);
        if (table->closed_bytes <= DELIVERY_KEPT_BYTES &&
            oldest->closed_ms > now_ms - DELIVERY_KEPT_MS) {
            return;
        }
        drop(table, oldest);
    }
}

void delivery_table_free(struct delivery_table *table)
{
    delivery_table_expire(table, INT64_MAX);
    ASSERT(table->groups == NULL && table->closed_bytes == 0);
    change_table_free(&table->entries);
    change_table_free(&table->group_slots);
}

static struct delivery_group *find_or_add_group(struct delivery_table *table, const char *id,
                                                int64_t now_ms)
{
    size_t size = strlen(id);
    struct delivery_group *group = HASH_GET(table->groups, id, size);
    if (group == NULL) {
        group = mem_zalloc(sizeof *group + size + 1);
        memcpy(group->id, id, size);
        group->created_ms = now_ms;
        group->slot = change_table_add(&table->group_slots, group);
        HASH_ADD_KEYPTR(hh, table->groups, group->id, size, group);
    }
    return group;
}

struct delivery_entry *delivery_table_open(struct delivery_table *table, const char *group_id,
                                           const struct share_partition_key *key, int64_t now_ms)
{
    struct delivery_group *group = find_or_add_group(table, group_id, now_ms);
    struct delivery_entry *entry = HASH_GET(group->entries, key, sizeof *key);
    if (entry != NULL) {
        ASSERT(!list_empty(&entry->closed_node));
        table->closed_bytes -= closed_bytes_of(entry);
        list_remove(&entry->closed_node);
        return entry;
    }
    entry = MEM_NEW(struct delivery_entry, .key = *key, .group = group, .discarded_offset = -1,
                    .previous.start_ms = now_ms, .current.start_ms = now_ms, .active_ms = now_ms);
    list_init(&entry->closed_node);
    entry->slot = change_table_add(&table->entries, entry);
    HASH_ADD(hh, group->entries, key, sizeof entry->key, entry);
    return entry;
}

void delivery_table_close(struct delivery_table *table, struct delivery_entry *entry,
                          int64_t now_ms)
{
    ASSERT(list_empty(&entry->closed_node) && entry->backlog.delivery_count == 0);
    entry->closed_ms = now_ms;
    table->closed_bytes += closed_bytes_of(entry);
    list_push(&table->closed, &entry->closed_node);
    if (entry->totals[DELIVERY_STARTED] == 0) {
        drop(table, entry); /* It must not displace an entry that has something to say. */
    }
    delivery_table_expire(table, now_ms);
}

static void advance_periods(struct delivery_entry *entry, int64_t now_ms)
{
    const int64_t *counts = entry->current.counts;
    int64_t finished =
        counts[DELIVERY_ACCEPTED] + counts[DELIVERY_REJECTED] + counts[DELIVERY_DISCARDED];
    if (now_ms - entry->active_ms >= DELIVERY_QUIET_MS || entry->totals[DELIVERY_STARTED] == 0) {
        entry->previous = entry->current = (struct delivery_period){.start_ms = now_ms};
    } else if (now_ms - entry->current.start_ms >= DELIVERY_PERIOD_MS &&
               finished >= PERIOD_MIN_RECORDS) {
        entry->previous = entry->current;
        entry->current = (struct delivery_period){.start_ms = now_ms};
    }
    entry->active_ms = now_ms;
}

void delivery_table_count(struct delivery_table *table, struct delivery_entry *entry,
                          enum delivery_event event, int64_t count, int64_t now_ms)
{
    ASSERT(count > 0 && list_empty(&entry->closed_node));
    advance_periods(entry, now_ms);
    entry->totals[event] += count;
    entry->group->totals[event] += count;
    entry->current.counts[event] += count;
    entry->last_ms[event] = now_ms;
    change_table_mark(&table->entries, entry->slot);
}

void delivery_table_set_backlog(struct delivery_table *table, struct delivery_entry *entry,
                                struct delivery_backlog backlog)
{
    const struct delivery_backlog *old = &entry->backlog;
    if (backlog.acquired_count != old->acquired_count || backlog.offset != old->offset ||
        backlog.delivered_ms != old->delivered_ms || backlog.lock != old->lock ||
        backlog.delivery_count != old->delivery_count) {
        entry->backlog = backlog;
        change_table_mark(&table->entries, entry->slot);
    }
}
