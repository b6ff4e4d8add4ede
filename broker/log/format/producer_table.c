/* A page is allocated at its exact size, because most logs have only a few producers. */
#include "broker/log/format/producer_table.h"

#include "common/base/cpu_cache.h"

static size_t page_bytes(int count)
{
    return sizeof(struct producer_page) + (size_t)count * PRODUCER_TABLE_ENTRY_BYTES;
}

static const int64_t *page_ids(const struct producer_page *page)
{
    return (const void *)&page->items[page->count];
}

/* Call this after producers were added to a page or removed from it. */
static void copy_ids(struct producer_page *page)
{
    int64_t *ids = (void *)&page->items[page->count];
    for (int i = 0; i < page->count; i++) {
        ids[i] = page->items[i].id;
    }
}

static struct producer_page *page_new(const struct producer *items, int count)
{
    struct producer_page *page = mem_alloc(page_bytes(count));
    page->references = 1;
    page->count = count;
    memcpy(page->items, items, (size_t)count * sizeof *items);
    copy_ids(page);
    return page;
}

static void page_unref(struct producer_page *page)
{
    if (--page->references == 0) {
        mem_free(page);
    }
}

static struct producer_page *unshare_page(struct producer_page_entry *entry)
{
    if (entry->page->references > 1) {
        entry->page->references--;
        entry->page = page_new(entry->page->items, entry->page->count);
    }
    return entry->page;
}

/* The caller fills any new items, and then calls copy_ids(). */
static struct producer_page *resize_page(struct producer_page_entry *entry, int count)
{
    ASSERT(count > 0 && count <= PRODUCERS_PER_PAGE);
    entry->page = mem_realloc(unshare_page(entry), page_bytes(count));
    entry->page->count = count;
    return entry->page;
}

static void insert_page(struct producer_table *table, size_t index, struct producer_page *page,
                        int64_t max_offset)
{
    (void)MEM_PUSH(table->pages, table->page_count, table->page_capacity);
    struct producer_page_entry *entry = &table->pages[index];
    memmove(entry + 1, entry, (table->page_count - 1 - index) * sizeof *entry);
    *entry = (struct producer_page_entry){page->items[0].id, max_offset, page};
}

static void remove_page(struct producer_table *table, size_t index)
{
    struct producer_page_entry *entry = &table->pages[index];
    page_unref(entry->page);
    table->page_count--;
    memmove(entry, entry + 1, (table->page_count - index) * sizeof *entry);
}

void producer_table_free(struct producer_table *table)
{
    for (size_t i = 0; i < table->page_count; i++) {
        page_unref(table->pages[i].page);
    }
    mem_free(table->pages);
    *table = (struct producer_table){0};
}

struct producer_table producer_table_share(const struct producer_table *table)
{
    if (table->page_count == 0) {
        return (struct producer_table){0};
    }
    for (size_t i = 0; i < table->page_count; i++) {
        table->pages[i].page->references++;
    }
    return (struct producer_table){mem_dup(table->pages, table->page_count * sizeof *table->pages),
                                   table->page_count, table->page_count, table->count};
}

const struct producer *producer_table_next(const struct producer_table *table,
                                           struct producer_iterator *iterator)
{
    if (iterator->page >= table->page_count) {
        return NULL;
    }
    const struct producer_page *page = table->pages[iterator->page].page;
    const struct producer *producer = &page->items[iterator->item++];
    if (iterator->item == page->count) {
        *iterator = (struct producer_iterator){.page = iterator->page + 1};
    }
    return producer;
}

size_t producer_table_page_of(const struct producer_table *table, int64_t id)
{
    size_t after = BISECT(i, table->page_count, i == 0 || table->pages[i].first_id <= id);
    return after > 0 ? after - 1 : 0;
}

/* Sets *at to the position that `id` has or would get, and returns true if it is present. */
static bool search_page(const struct producer_page *page, int64_t id, int *at)
{
    /* Unlike BISECT, this binary search has no branch that depends on the ID. The CPU would
     * mispredict half of those. */
    const int64_t *ids = page_ids(page);
    int low = 0;
    for (int left = page->count; left > 1; left -= left / 2) {
        low += ids[low + left / 2] <= id ? left / 2 : 0;
    }
    *at = low + (ids[low] < id);
    return ids[low] == id;
}

void producer_table_prefetch(const struct producer_table *table, int64_t id,
                             enum producer_prefetch_step step)
{
    if (table->page_count == 0) {
        return;
    }
    const struct producer_page *page = table->pages[producer_table_page_of(table, id)].page;
    int at = 0;
    if (step == PRODUCER_PREFETCH_PAGE) {
        cpu_cache_load(page, sizeof *page);
    } else if (step == PRODUCER_PREFETCH_IDS) {
        cpu_cache_load(page_ids(page), (size_t)page->count * sizeof(int64_t));
    } else if (search_page(page, id, &at)) {
        cpu_cache_load(&page->items[at], sizeof page->items[at]);
    }
}

const struct producer *producer_table_find(const struct producer_table *table, int64_t id)
{
    if (table->page_count == 0) {
        return NULL;
    }
    const struct producer_page *page = table->pages[producer_table_page_of(table, id)].page;
    int at = 0;
    return search_page(page, id, &at) ? &page->items[at] : NULL;
}

static void add_producer(struct producer_table *table, int64_t id)
{
    enum { HALF = PRODUCERS_PER_PAGE / 2 };
    const struct producer added = {
        .id = id, .coordinator_epoch = -1, .marker_offset = -1, .txn_first_offset = -1};
    if (table->count++ == 0) {
        insert_page(table, 0, page_new(&added, 1), -1);
        return;
    }
    size_t index = producer_table_page_of(table, id);
    const struct producer_page *full = table->pages[index].page;
    if (full->count == PRODUCERS_PER_PAGE) {
        insert_page(table, index + 1, page_new(full->items + HALF, HALF),
                    table->pages[index].max_offset);
        copy_ids(resize_page(&table->pages[index], HALF));
        index += id > table->pages[index + 1].first_id;
    }
    struct producer_page_entry *entry = &table->pages[index];
    int at = 0;
    (void)search_page(entry->page, id, &at);
    struct producer_page *page = resize_page(entry, entry->page->count + 1);
    memmove(page->items + at + 1, page->items + at, (size_t)(page->count - 1 - at) * sizeof added);
    page->items[at] = added;
    copy_ids(page);
    entry->first_id = page->items[0].id;
}

struct producer *producer_table_edit(struct producer_table *table, int64_t id, int64_t max_offset)
{
    size_t index = producer_table_page_of(table, id);
    int at = 0;
    if (table->page_count == 0 || !search_page(table->pages[index].page, id, &at)) {
        add_producer(table, id);
        index = producer_table_page_of(table, id);
        (void)search_page(table->pages[index].page, id, &at);
    }
    struct producer_page_entry *entry = &table->pages[index];
    entry->max_offset = MAX(max_offset, entry->max_offset);
    return &unshare_page(entry)->items[at];
}

static void merge_into_previous(struct producer_table *table, size_t index)
{
    struct producer_page_entry *previous = &table->pages[index - 1];
    const struct producer_page_entry *entry = &table->pages[index];
    int at = previous->page->count;
    struct producer_page *page = resize_page(previous, at + entry->page->count);
    memcpy(page->items + at, entry->page->items, (size_t)entry->page->count * sizeof *page->items);
    copy_ids(page);
    previous->max_offset = MAX(previous->max_offset, entry->max_offset);
    remove_page(table, index);
}

size_t producer_table_filter_page(struct producer_table *table, size_t index,
                                  bool (*keep)(void *ctx, struct producer *producer), void *ctx)
{
    ASSERT(index < table->page_count);
    struct producer_page_entry *entry = &table->pages[index];
    struct producer_page *page = unshare_page(entry);
    int kept = 0;
    for (int i = 0; i < page->count; i++) {
        if (keep(ctx, &page->items[i]) && kept++ != i) {
            page->items[kept - 1] = page->items[i];
        }
    }
    table->count -= (size_t)(page->count - kept);
    if (kept == 0) {
        remove_page(table, index);
        return index;
    }
    entry->first_id = page->items[0].id;
    if (kept < page->count) {
        copy_ids(resize_page(entry, kept));
    }
    /* Without merging, the number of pages could approach the number of producers. */
    if (index > 0 && table->pages[index - 1].page->count + kept <= PRODUCERS_PER_PAGE / 2) {
        merge_into_previous(table, index);
        return index;
    }
    return index + 1;
}
