/* The index has two levels of sorted arrays: resource names, and for each name its ACLs by
 * principal. Unlike a hash table, a sorted array also finds the prefixes of a name. */
#include "common/acl/acl_index.h"

struct slot {
    struct wire_str key; /* Points into the value. */
    void *value;
};

/* An array in key order, which may repeat a key. */
struct sorted {
    struct slot *slots;
    size_t count;
    size_t capacity;
};

struct entry {
    struct acl acl;
    struct acl_network network;
    bool covers_all_hosts;
    char strings[];
};

struct pattern {
    struct sorted entries;
    char name[];
};

/* The kinds of resource pattern, from the most to the least specific. */
enum kind { EXACT, PREFIX, WILDCARD, KINDS };

struct acl_index {
    struct sorted patterns[ACL_RESOURCE_TYPES][KINDS];
};

static int compare(struct wire_str a, struct wire_str b)
{
    size_t size = (size_t)(a.size < b.size ? a.size : b.size);
    int order = size == 0 ? 0 : memcmp(a.data, b.data, size);
    return order != 0 ? order : a.size - b.size;
}

/* Returns the number of slots whose key is at most `key`. */
static size_t upper_bound(const struct sorted *array, struct wire_str key)
{
    return BISECT(i, array->count, compare(array->slots[i].key, key) <= 0);
}

/* Returns the value of the slot before position `end` if that slot has this key, otherwise NULL. */
static void *value_before(const struct sorted *array, size_t end, struct wire_str key)
{
    return end > 0 && compare(array->slots[end - 1].key, key) == 0 ? array->slots[end - 1].value
                                                                   : NULL;
}

static void *find(const struct sorted *array, struct wire_str key)
{
    return value_before(array, upper_bound(array, key), key);
}

static void insert(struct sorted *array, struct wire_str key, void *value)
{
    size_t at = upper_bound(array, key);
    *MEM_INSERT(array->slots, array->count, array->capacity, at) = (struct slot){key, value};
}

static void erase(struct sorted *array, size_t at)
{
    mem_free(array->slots[at].value);
    memmove(&array->slots[at], &array->slots[at + 1], (--array->count - at) * sizeof *array->slots);
}

static void sorted_free(struct sorted *array)
{
    for (size_t i = 0; i < array->count; i++) {
        mem_free(array->slots[i].value);
    }
    mem_free(array->slots);
}

struct acl_index *acl_index_new(void)
{
    return mem_zalloc(sizeof(struct acl_index));
}

void acl_index_free(struct acl_index *index)
{
    for (int i = 0; i < ACL_RESOURCE_TYPES * KINDS; i++) {
        struct sorted *patterns = &index->patterns[i / KINDS][i % KINDS];
        for (size_t k = 0; k < patterns->count; k++) {
            sorted_free(&((struct pattern *)patterns->slots[k].value)->entries);
        }
        sorted_free(patterns);
    }
    mem_free(index);
}

/* All unknown resource types share row 0 of the index. */
static int row_of(int resource_type)
{
    return resource_type > 0 && resource_type < ACL_RESOURCE_TYPES ? resource_type : 0;
}

static struct sorted *patterns_of(struct acl_index *index, const struct acl *acl)
{
    enum kind literal = strcmp(acl->resource_name, "*") == 0 ? WILDCARD : EXACT;
    return &index->patterns[row_of(acl->resource_type)]
                           [acl->pattern_type == ACL_LITERAL ? literal : PREFIX];
}

void acl_index_add(struct acl_index *index, const struct acl *acl)
{
    struct sorted *patterns = patterns_of(index, acl);
    struct wire_str name = wire_str(acl->resource_name);
    struct pattern *pattern = find(patterns, name);
    if (pattern == NULL) {
        pattern = mem_zalloc(sizeof *pattern + (size_t)name.size + 1);
        memcpy(pattern->name, name.data, (size_t)name.size);
        insert(patterns, wire_str(pattern->name), pattern);
    }
    size_t principal_size = strlen(acl->principal) + 1;
    size_t host_size = strlen(acl->host) + 1;
    struct entry *entry = mem_zalloc(sizeof *entry + principal_size + host_size);
    entry->acl = *acl;
    entry->acl.resource_name = pattern->name;
    entry->acl.principal = memcpy(entry->strings, acl->principal, principal_size);
    entry->acl.host = memcpy(entry->strings + principal_size, acl->host, host_size);
    entry->network = acl_network_parse(acl->host);
    /* Kafka may have stored a range in a notation that is rejected here. It must still deny. */
    bool is_unreadable = entry->network.size == 0 && strchr(acl->host, '/') != NULL;
    entry->covers_all_hosts =
        strcmp(acl->host, "*") == 0 || (is_unreadable && acl->permission_type != ACL_ALLOW);
    insert(&pattern->entries, wire_str(entry->acl.principal), entry);
}

void acl_index_remove(struct acl_index *index, const struct acl *acl)
{
    struct sorted *patterns = patterns_of(index, acl);
    struct wire_str name = wire_str(acl->resource_name);
    struct wire_str principal = wire_str(acl->principal);
    struct pattern *pattern = find(patterns, name);
    if (pattern == NULL) {
        return;
    }
    const struct entry *entry;
    size_t end = upper_bound(&pattern->entries, principal);
    while ((entry = value_before(&pattern->entries, end, principal)) != NULL) {
        end--;
        if (uuid_equal(&entry->acl.id, &acl->id)) {
            erase(&pattern->entries, end);
            break;
        }
    }
    if (pattern->entries.count == 0) {
        sorted_free(&pattern->entries);
        erase(patterns, upper_bound(patterns, name) - 1);
    }
}

/* Returns the pattern of the longest prefix of `name`, or NULL, and shortens `name` for the next
 * call. Each prefix is also a prefix of the greatest key that is at most `name`, so the search can
 * shorten the name to what it shares with that key. */
static const struct pattern *next_prefix(const struct sorted *prefixes, struct wire_str *name)
{
    size_t end;
    while (name->size > 0 && (end = upper_bound(prefixes, *name)) > 0) {
        const struct slot *slot = &prefixes->slots[end - 1];
        int32_t shared = 0;
        while (shared < name->size && shared < slot->key.size &&
               name->data[shared] == slot->key.data[shared]) {
            shared++;
        }
        name->size = shared;
        if (shared == slot->key.size) {
            name->size--;
            return slot->value;
        }
    }
    return NULL;
}

struct search {
    const struct acl_action *action;
    struct acl_network address; /* Parsed when an ACL first needs it. */
    struct acl_decision decision;
};

static bool covers_host(struct search *search, const struct entry *entry)
{
    if (!entry->covers_all_hosts && search->address.size == 0) {
        search->address = acl_network_parse(search->action->host);
    }
    return entry->covers_all_hosts || acl_network_contains(&entry->network, &search->address);
}

/* The outcomes are declared in order of precedence, and the first ACL with an outcome is kept. */
static void raise_outcome(struct search *search, enum acl_outcome outcome, const struct acl *acl)
{
    if (outcome > search->decision.outcome) {
        search->decision = (struct acl_decision){outcome, acl};
    }
}

static void apply_entry(struct search *search, const struct entry *entry)
{
    const struct acl *acl = &entry->acl;
    if (acl_covers_operation(acl, search->action->operation) && covers_host(search, entry)) {
        raise_outcome(search, acl->permission_type == ACL_ALLOW ? ACL_ALLOWED : ACL_DENIED, acl);
    }
}

static void apply_principal(struct search *search, const struct sorted *entries,
                            struct wire_str principal)
{
    const struct entry *entry;
    for (size_t end = upper_bound(entries, principal);
         (entry = value_before(entries, end, principal)) != NULL; end--) {
        apply_entry(search, entry);
    }
}

/* Both arrays are sorted, so each step skips ahead in one of them. A user in 1,000 groups costs a
 * few searches for a pattern with few ACLs, and so does a pattern with the ACLs of 1,000 groups. */
static void apply_groups(struct search *search, const struct sorted *entries,
                         const struct acl_groups *groups)
{
    for (size_t count = (size_t)groups->count; count > 0;) {
        size_t end = upper_bound(entries, groups->principals[count - 1]);
        if (end == 0) {
            break;
        }
        struct wire_str key = entries->slots[end - 1].key;
        count = BISECT(i, count, compare(groups->principals[i], key) <= 0);
        if (count > 0 && compare(groups->principals[count - 1], key) == 0) {
            apply_principal(search, entries, key);
            count--;
        }
    }
    if (groups->count > 0) {
        apply_principal(search, entries, wire_str(ACL_ANY_GROUP));
    }
}

static void apply_group_denials(struct search *search, const struct sorted *entries)
{
    for (size_t i = upper_bound(entries, wire_str(ACL_GROUP_PREFIX)); i < entries->count; i++) {
        const struct entry *entry = entries->slots[i].value;
        if (!starts_with(entry->acl.principal, ACL_GROUP_PREFIX)) {
            break;
        }
        if (entry->acl.permission_type == ACL_DENY &&
            acl_groups_may_include(search->action->groups, entry->acl.principal)) {
            apply_entry(search, entry);
        }
    }
}

static void apply_pattern(struct search *search, const struct pattern *pattern)
{
    if (pattern != NULL) {
        raise_outcome(search, ACL_NOT_GRANTED, NULL);
        apply_principal(search, &pattern->entries, wire_str(search->action->principal));
        apply_principal(search, &pattern->entries, wire_str("User:*"));
        const struct acl_groups *groups = search->action->groups;
        if (groups != NULL) {
            apply_groups(search, &pattern->entries, groups);
        }
        if (groups == &acl_unknown_groups || (groups != NULL && groups->may_be_list)) {
            apply_group_denials(search, &pattern->entries);
        }
    }
}

static void apply_prefixes(struct search *search, const struct sorted *prefixes,
                           struct wire_str name)
{
    const struct pattern *pattern;
    while ((pattern = next_prefix(prefixes, &name)) != NULL) {
        apply_pattern(search, pattern);
    }
}

/* Applies the patterns of kind `first` and of all less specific kinds. */
static void apply_kinds(struct search *search, const struct sorted *patterns, int first,
                        struct wire_str name)
{
    if (first <= EXACT) {
        apply_pattern(search, find(&patterns[EXACT], name));
    }
    if (first <= PREFIX) {
        apply_prefixes(search, &patterns[PREFIX], name);
    }
    apply_pattern(search, find(&patterns[WILDCARD], wire_str("*")));
}

struct acl_decision acl_index_decide(const struct acl_index *index, const struct acl_action *action)
{
    struct search search = {.action = action};
    apply_kinds(&search, index->patterns[row_of((int)action->resource_type)], EXACT,
                action->resource_name);
    return search.decision;
}

bool acl_index_allows_any(const struct acl_index *index, const struct acl_action *action)
{
    const struct sorted *patterns = index->patterns[row_of((int)action->resource_type)];
    for (int kind = WILDCARD; kind >= EXACT; kind--) {
        FOR_EACH(slot, patterns[kind].slots, patterns[kind].count) {
            struct search search = {.action = action};
            apply_pattern(&search, slot->value);
            if (search.decision.outcome != ACL_ALLOWED) {
                continue;
            }
            /* Only a Deny ACL that covers the whole pattern leaves no resource allowed. */
            apply_kinds(&search, patterns, kind, slot->key);
            if (search.decision.outcome == ACL_ALLOWED) {
                return true;
            }
        }
    }
    return false;
}

bool acl_index_allows_all(const struct acl_index *index, const struct acl_action *action)
{
    const struct sorted *patterns = index->patterns[row_of((int)action->resource_type)];
    struct search search = {.action = action};
    /* The wildcard must allow the operation, and no other pattern may deny it. */
    apply_pattern(&search, find(&patterns[WILDCARD], wire_str("*")));
    for (int kind = EXACT; kind <= PREFIX && search.decision.outcome == ACL_ALLOWED; kind++) {
        FOR_EACH(slot, patterns[kind].slots, patterns[kind].count) {
            apply_pattern(&search, slot->value);
        }
    }
    return search.decision.outcome == ACL_ALLOWED;
}
