#include "common/base/ini_merge.h"

/* A setting, or any other line. A zeroed struct is a setting that is absent. */
struct entry {
    const char *text;
    int size;     /* without the last newline */
    int key_size; /* 0 unless it is a setting */
};

/* Reads the entry at *at, and advances to the next. Returns false at the end of the text. */
static bool next_entry(const char **at, struct entry *out)
{
    const char *start = *at;
    const char *end = start + strcspn(start, "\n");
    size_t key_size = strcspn(start, "= \t\n");
    bool is_setting = key_size > 0 && strchr("#;![", *start) == NULL &&
                      start[key_size + strspn(start + key_size, " \t")] == '=';
    while (is_setting && *end == '\n' && (end[1] == ' ' || end[1] == '\t')) {
        end += 1 + strcspn(end + 1, "\n");
    }
    *out = (struct entry){start, (int)(end - start), is_setting ? (int)key_size : 0};
    *at = end + (*end == '\n');
    return *start != '\0';
}

/* Returns the last setting with the key of `like`, which is the one that takes effect. */
static struct entry find_setting(const char *text, struct entry like)
{
    struct entry found = {0};
    for (struct entry entry; like.key_size > 0 && next_entry(&text, &entry);) {
        if (entry.key_size == like.key_size &&
            memcmp(entry.text, like.text, (size_t)like.key_size) == 0) {
            found = entry;
        }
    }
    return found;
}

static bool entries_equal(struct entry a, struct entry b)
{
    return a.size == b.size && (a.size == 0 || memcmp(a.text, b.text, (size_t)a.size) == 0);
}

void ini_merge(const char *current, const char *before, const char *after, struct bytes *out,
               struct bytes *overridden)
{
    bool is_edited = strcmp(current, before) != 0;
    bool is_changed = strcmp(before, after) != 0;
    bytes_printf(overridden, "%s", "");
    bytes_printf(out, "%s", !is_edited ? after : !is_changed ? current : "");
    if (!is_edited || !is_changed) {
        return;
    }
    struct entry entry;
    for (const char *at = current; next_entry(&at, &entry);) {
        struct entry old = find_setting(before, entry);
        struct entry wanted = find_setting(after, entry);
        if (entries_equal(old, wanted)) {
            bytes_printf(out, "%.*s\n", entry.size, entry.text);
            continue;
        }
        if (!entries_equal(entry, old) && !entries_equal(entry, wanted)) {
            bytes_printf(overridden, ", %.*s", entry.key_size, entry.text);
        }
        if (wanted.size > 0) {
            bytes_printf(out, "%.*s\n", wanted.size, wanted.text);
        }
    }
    for (const char *at = after; next_entry(&at, &entry);) {
        if (entry.key_size > 0 && find_setting(current, entry).size == 0 &&
            !entries_equal(find_setting(before, entry), entry)) {
            bytes_printf(out, "%.*s\n", entry.size, entry.text);
        }
    }
}
