#include "console/core/term/name_set.h"

enum {
    MAX_WORDS = 16,
    MIN_REST_BYTES = 6,  /* A shorter remainder, such as "v2-0", is not a recognizable name. */
    MIN_PREFIX_BYTES = 3 /* Replacing a shorter prefix with an ellipsis gains too little. */
};

#define ALL_SEPARATORS "./:-_ "

/* Dots and slashes rank above dashes, so that a word such as "eu-west-1" stays whole. */
static const char *separators_of(const char *name)
{
    size_t outer = 0;
    size_t inner = 0;
    for (; *name != '\0'; name++) {
        outer += strchr("./:", *name) != NULL;
        inner += strchr("-_ ", *name) != NULL;
    }
    return outer >= 2 || inner == 0 ? "./:" : ALL_SEPARATORS;
}

/* Returns the length of the common prefix, in whole UTF-8 characters. */
static size_t common_bytes(const char *a, const char *b)
{
    size_t size = 0;
    while (a[size] != '\0' && a[size] == b[size]) {
        size++;
    }
    while (size > 0 && ((unsigned char)a[size] & 0xc0) == 0x80) {
        size--;
    }
    return size;
}

void name_set_add(struct name_set *set, const char *name)
{
    if (name[0] != '\0' && (set->count == 0 || strcmp(set->names[set->count - 1], name) != 0)) {
        *MEM_PUSH(set->names, set->count, set->capacity) = mem_strdup(TEXT_SAFE(name));
    }
}

/* In sorted order, the names that share a prefix are adjacent. */
static void find_common_prefix(struct name_set *set)
{
    size_t span = set->count / 2;
    for (size_t i = 0; span > 0 && i + span < set->count; i++) {
        const char *name = set->names[i];
        size_t size = common_bytes(name, set->names[i + span]);
        if (strcspn(name + MIN(size, set->prefix_bytes), ALL_SEPARATORS) + set->prefix_bytes >=
            size) {
            continue; /* No further word is shared. */
        }
        const char *separators = separators_of(name);
        while (size > 0 && (name[size] == '\0' || strchr(separators, name[size - 1]) == NULL)) {
            size--;
        }
        if (size >= MIN_PREFIX_BYTES && size > set->prefix_bytes) {
            set->prefix = name;
            set->prefix_bytes = size;
        }
    }
}

void name_set_finish(struct name_set *set)
{
    size_t kept = 0;
    ARRAY_SORT(set->names, set->count, str_compare_elements);
    for (size_t i = 0; i < set->count; i++) {
        if (kept > 0 && strcmp(set->names[kept - 1], set->names[i]) == 0) {
            mem_free(set->names[i]);
        } else {
            set->names[kept++] = set->names[i];
        }
    }
    set->count = kept;
    set->sizes = mem_array(kept, sizeof *set->sizes);
    for (size_t i = 0; i < kept; i++) {
        set->sizes[i] = strlen(set->names[i]);
    }
    find_common_prefix(set);
}

void name_set_free(struct name_set *set)
{
    for (size_t i = 0; i < set->count; i++) {
        mem_free(set->names[i]);
    }
    mem_free(set->names);
    mem_free(set->sizes);
    *set = (struct name_set){0};
}

/* A name that is being shortened. Word i is the bytes [starts[i], starts[i + 1]). */
struct words {
    char name[TEXT_MAX];
    size_t starts[MAX_WORDS + 1];
    bool dropped[MAX_WORDS];
    int count;
};

static void split_words(const char *name, const char *separators, struct words *w)
{
    size_t size = strlen(text_sanitize(name, w->name));
    w->count = 0;
    for (size_t at = 0; at < size && w->count < MAX_WORDS; w->count++) {
        w->starts[w->count] = at;
        w->dropped[w->count] = false;
        at += strcspn(w->name + at, separators) + 1;
    }
    w->starts[w->count] = size;
}

/* Writes the words before word `end`, with an ellipsis in place of each run of dropped ones. */
static char *join_words(const struct words *w, int end, char out[TEXT_MAX])
{
    out[0] = '\0';
    for (int i = 0; i < end; i++) {
        bool before_gap = i + 1 < w->count && w->dropped[i + 1];
        if (!w->dropped[i]) {
            text_add(out, "%.*s", (int)(w->starts[i + 1] - w->starts[i]) - before_gap,
                     w->name + w->starts[i]);
        } else if (i == 0 || !w->dropped[i - 1]) {
            text_add(out, "%s", glyph(GLYPH_ELLIPSIS));
        }
    }
    return out;
}

/* Returns true if [other, end) has the remaining words of `w`, except the last, in their order. */
static bool could_be(const struct words *w, const char *other, const char *end)
{
    for (int i = 0; i + 1 < w->count; i++) {
        size_t size = w->dropped[i] ? 0 : w->starts[i + 1] - w->starts[i];
        other = memmem(other, (size_t)(end - other), w->name + w->starts[i], size);
        if (other == NULL) {
            return false;
        }
        other += size;
    }
    return true;
}

static size_t count_candidates(const struct name_set *set, const struct words *w)
{
    /* The end is compared first, because it rules out most names. It is never dropped. */
    const char *last = w->name + w->starts[MAX(w->count - 1, 0)];
    size_t size = strlen(last);
    size_t count = 0;
    for (size_t i = 0; i < set->count; i++) {
        const char *end = set->names[i] + set->sizes[i];
        count += set->sizes[i] >= size && (size == 0 || end[-1] == last[size - 1]) &&
                 memcmp(end - size, last, size) == 0 && could_be(w, set->names[i], end - size);
    }
    return count;
}

/* Drops the words in the bytes [from, to) from left to right, until the name fits in `cells`. */
static void drop_words(const struct name_set *set, struct words *w, size_t from, size_t to,
                       int cells)
{
    size_t candidates = SIZE_MAX;
    for (int i = 0; i + 1 < w->count && w->starts[i + 1] <= to; i++) {
        if (w->starts[i] >= from && !w->dropped[i] &&
            text_cells(join_words(w, w->count, TEXT_BUFFER)) > cells) {
            candidates = candidates == SIZE_MAX ? count_candidates(set, w) : candidates;
            w->dropped[i] = true;
            w->dropped[i] = count_candidates(set, w) <= candidates;
        }
    }
}

/* Returns the length of the outer levels of a hierarchical name: all but its last two words. */
static size_t outer_bytes(const struct words *w)
{
    /* The partitions in "orders.v2:0-3" do not count as a word. */
    int kept = w->count > 1 && w->name[w->starts[w->count - 1] - 1] == ':' ? 3 : 2;
    return w->count > kept && strchr(separators_of(w->name), '-') == NULL
               ? w->starts[w->count - kept]
               : 0;
}

/* A name that has only the start of the common prefix loses that start. */
static void drop_common_prefix(const struct name_set *set, const char *name, struct words *w)
{
    split_words(name, separators_of(name), w);
    size_t bytes = set->prefix_bytes == 0 ? 0 : common_bytes(w->name, set->prefix);
    bytes = set->count == 1 ? outer_bytes(w) : MIN(bytes, set->prefix_bytes);
    size_t size = strlen(w->name);
    bytes = MIN(bytes, size - MIN(size, (size_t)MIN_REST_BYTES));
    if (bytes >= MIN_PREFIX_BYTES) {
        drop_words(set, w, 0, bytes, 0);
    }
}

int name_set_compact_cells(const struct name_set *set, const char *name)
{
    struct words w;
    drop_common_prefix(set, name, &w);
    return text_cells(join_words(&w, w.count, TEXT_BUFFER));
}

/* Finds the longest prefix and the longest suffix that `name` shares with a different name. */
static void find_shared(const struct name_set *set, const char *name, size_t *prefix_bytes,
                        size_t *suffix_bytes)
{
    size_t size = strlen(name);
    *prefix_bytes = *suffix_bytes = 0;
    for (size_t i = 0; i < set->count; i++) {
        const char *other = set->names[i];
        size_t other_size = set->sizes[i];
        /* One byte usually shows that the prefix is no longer than the best one. */
        bool may_be_longer =
            other_size >= *prefix_bytes && other[*prefix_bytes] == name[*prefix_bytes];
        size_t prefix = may_be_longer ? common_bytes(name, other) : 0;
        size_t suffix = 0;
        if (prefix == size && size == other_size) {
            continue;
        }
        while (suffix < MIN(size, other_size) &&
               name[size - suffix - 1] == other[other_size - suffix - 1]) {
            suffix++;
        }
        *prefix_bytes = MAX(*prefix_bytes, prefix);
        *suffix_bytes = MAX(*suffix_bytes, suffix);
    }
}

/* Cuts a name whose remaining words are still too long. Its first `shared` bytes do not identify
 * it, so the character after them must stay visible. */
static char *cut_words(const struct words *w, size_t shared, int cells, char out[TEXT_MAX])
{
    char head[TEXT_MAX];
    char text[TEXT_MAX] = "";
    int first = w->count;
    while (first > 0 && !w->dropped[first - 1]) {
        first--;
    }
    const char *rest = w->name + w->starts[first];
    int rest_cells = cells - text_cells(join_words(w, first, head));
    if (rest_cells < cells / 2) {
        return text_fit(join_words(w, w->count, text), cells, TEXT_NAME, out);
    }
    const char *telling = w->name + shared;
    int before = text_cells(rest) - text_cells(telling);
    /* A name is easiest to read from its start, unless it ends in a number or is a hierarchy. */
    if (before < rest_cells * 2 / 3 && isalpha((unsigned char)w->name[strlen(w->name) - 1]) &&
        strpbrk(rest, "./:") == NULL) {
        return text_fit(join_words(w, w->count, text), cells, TEXT_LEFT, out);
    }
    /* text_fit keeps the first (rest_cells - 1) / 2 cells and the last rest_cells / 2. */
    if (before >= (rest_cells - 1) / 2 && text_cells(telling) > rest_cells / 4) {
        if (first == 0) {
            text_add(head, "%s", glyph(GLYPH_ELLIPSIS));
            rest_cells--;
        }
        rest = text_suffix(rest, MAX(rest_cells, text_cells(telling) + rest_cells / 4));
    }
    text_add(text, "%s%s", head, text_fit(rest, MAX(rest_cells, 0), TEXT_NAME, out));
    return text_fit(text, cells, TEXT_LEFT, out);
}

/* Drops further levels of a hierarchical name, and then parts of levels, if that makes it fit. */
static void drop_inner_words(const struct name_set *set, struct words *w, int cells)
{
    struct words levels = *w;
    struct words parts;
    size_t size = strlen(w->name);
    size_t end = size - MIN(size, (size_t)MAX(MIN_REST_BYTES, cells / 3));
    drop_words(set, &levels, 0, end, cells);
    split_words(w->name, ALL_SEPARATORS, &parts);
    for (int i = 0, level = 0; i + 1 < parts.count; i++) {
        level += parts.starts[i] >= levels.starts[level + 1];
        parts.dropped[i] = levels.dropped[level];
    }
    drop_words(set, &parts, 0, end, cells);
    if (text_cells(join_words(&parts, parts.count, TEXT_BUFFER)) <= cells) {
        *w = parts;
    }
}

char *name_set_fit(const struct name_set *set, const char *name, int cells, char out[TEXT_MAX])
{
    struct words w;
    char text[TEXT_MAX];
    drop_common_prefix(set, name, &w);
    size_t size = strlen(w.name);
    size_t shared = 0;
    size_t suffix_bytes = 0;
    find_shared(set, w.name, &shared, &suffix_bytes);
    drop_words(set, &w, 0, shared, cells);
    drop_words(set, &w, 0, outer_bytes(&w), cells);
    drop_words(set, &w, size - suffix_bytes, size, cells);
    if (outer_bytes(&w) > 0 && text_cells(join_words(&w, w.count, text)) > cells) {
        drop_inner_words(set, &w, cells);
    }
    if (text_cells(join_words(&w, w.count, text)) > cells) {
        return cut_words(&w, shared, cells, out);
    }
    return text_fit(text, cells, TEXT_LEFT, out);
}
