#include "console/features/records/scan/partitioner.h"

#include <zlib.h>

#include "common/base/murmur2.h"

enum {
    FIT_PERCENT = 90,        /* Tolerates a few records that were produced by hand. */
    MIN_KEYS = 5,            /* Fewer keys may all be test records, or fit a hash by chance. */
    MIN_KEYS_FOR_GROWTH = 20 /* Fewer keys could fit some earlier partition count by chance. */
};

static const char *const names[] = {"murmur2", "crc32", "fnv1a", "fnv1a-masked", "keep"};
static const char *const descriptions[] = {
    "Java", "librdkafka", "Sarama", "Sarama's reference hash", "the source's partition numbers"};

const char *partitioner_name(enum partitioner p)
{
    return names[p];
}

bool partitioner_parse(const char *name, enum partitioner *out)
{
    for (enum partitioner p = 0; p <= PARTITIONER_KEEP; p++) {
        if (strcmp(name, names[p]) == 0) {
            *out = p;
            return true;
        }
    }
    return false;
}

uint32_t partitioner_hash(enum partitioner p, struct wire_bytes key)
{
    ASSERT(p != PARTITIONER_KEEP && key.size >= 0);
    if (p == PARTITIONER_MURMUR2) {
        return murmur2(key.data, (size_t)key.size) & INT32_MAX;
    }
    if (p == PARTITIONER_CRC32) {
        return (uint32_t)crc32(0, key.data, (uInt)key.size);
    }
    uint32_t hash = 2166136261u;
    for (int32_t i = 0; i < key.size; i++) {
        hash = (hash ^ key.data[i]) * 16777619u;
    }
    return p == PARTITIONER_FNV1A && hash > INT32_MAX ? 0 - hash : hash & INT32_MAX;
}

void partitioner_add_key(struct partitioner_sample *s, struct wire_bytes key, int32_t partition)
{
    struct sampled_key added = {.partition = (uint32_t)partition};
    if (key.size <= 0 || s->key_count == PARTITIONER_MAX_KEYS) {
        return;
    }
    for (enum partitioner p = 0; p < PARTITIONER_KEEP; p++) {
        added.hashes[p] = partitioner_hash(p, key);
    }
    if (!ARRAY_ANY(k, s->keys, s->key_count, memcmp(k, &added, sizeof added) == 0)) {
        s->keys[s->key_count++] = added;
    }
}

static bool is_placed(const struct sampled_key *k, enum partitioner p, int32_t partition_count)
{
    return k->hashes[p] % (uint32_t)partition_count == k->partition;
}

static int count_placed(const struct partitioner_sample *s, enum partitioner p)
{
    return ARRAY_SUM(int, k, s->keys, s->key_count, is_placed(k, p, s->partition_count));
}

/* Returns a smaller partition count that explains every key that neither the current count nor
 * `known_count` does, or 0. */
static int32_t find_other_count(const struct partitioner_sample *s, enum partitioner p,
                                int32_t known_count)
{
    for (int32_t n = 1; n < s->partition_count && s->key_count >= MIN_KEYS_FOR_GROWTH; n++) {
        if (!ARRAY_ANY(k, s->keys, s->key_count,
                       !is_placed(k, p, n) && !is_placed(k, p, known_count) &&
                           !is_placed(k, p, s->partition_count))) {
            return n;
        }
    }
    return 0;
}

static int32_t find_earlier_count(const struct partitioner_sample *s, enum partitioner p)
{
    return find_other_count(s, p, s->partition_count);
}

/* More than two earlier counts would also explain the keys of some custom partitioners. */
static bool has_grown_twice(const struct partitioner_sample *s, enum partitioner p)
{
    const struct sampled_key *old =
        ARRAY_FIND(k, s->keys, s->key_count, !is_placed(k, p, s->partition_count));
    for (int32_t n = 1; old != NULL && n < s->partition_count; n++) {
        if (is_placed(old, p, n) && find_other_count(s, p, n) > 0) {
            return true;
        }
    }
    return false;
}

/* Returns one bit for each hash that fits. Every hash fits a sample without keys. */
static unsigned find_fitting(const struct partitioner_sample *s)
{
    unsigned now = 0;
    unsigned earlier = 0;
    unsigned twice = 0;
    for (enum partitioner p = 0; p < PARTITIONER_KEEP; p++) {
        now |= (unsigned)(100 * count_placed(s, p) >= FIT_PERCENT * s->key_count) << p;
        earlier |= (unsigned)(find_earlier_count(s, p) > 0) << p;
        twice |= (unsigned)has_grown_twice(s, p) << p;
    }
    return now != 0 ? now : earlier != 0 ? earlier : twice;
}

static enum partitioner find_most_used(const struct partitioner_sample *s)
{
    enum partitioner best = PARTITIONER_MURMUR2;
    for (enum partitioner p = 0; p < PARTITIONER_KEEP; p++) {
        best = count_placed(s, p) > count_placed(s, best) ? p : best;
    }
    return best;
}

static void describe_sample(const struct partitioner_sample *s, enum partitioner p,
                            char out[TEXT_MAX])
{
    if (s->key_count == 0) {
        text_add(
            out, "; %s %s%s", s->topic,
            s->problem[0] == '\0' ? "has no recent keys" : "could not be sampled: ", s->problem);
        return;
    }
    int placed = count_placed(s, p);
    int32_t earlier = placed < s->key_count ? find_earlier_count(s, p) : 0;
    text_add(out, "; %s fits %d of %d recent keys of %s", names[p], placed, s->key_count, s->topic);
    if (earlier > 0) {
        text_add(out, ", and the others date from a partition count of %d", (int)earlier);
    } else if (has_grown_twice(s, p)) {
        text_add(out, ", and the others date from two smaller partition counts");
    }
}

/* With two partitions, both treatments of FNV-1a's sign give the same result. */
static bool is_unambiguous(unsigned fitting, int32_t partition_count)
{
    return partition_count == 1 || __builtin_popcount(fitting) == 1 ||
           (partition_count == 2 &&
            fitting == (1u << PARTITIONER_FNV1A | 1u << PARTITIONER_FNV1A_MASKED));
}

static bool reveals_hash(const struct partitioner_sample *s)
{
    return s != NULL && s->key_count >= MIN_KEYS && s->partition_count > 1 && find_fitting(s) != 0;
}

static bool is_decided(enum partitioner p, unsigned fitting,
                       const struct partitioner_sample *destination,
                       const struct partitioner_sample *source)
{
    bool is_clear = is_unambiguous(fitting, destination->partition_count);
    if (destination->key_count > 0) {
        return is_clear && (destination->key_count >= MIN_KEYS || reveals_hash(source) ||
                            p == PARTITIONER_MURMUR2);
    }
    bool has_placed_keys = source != NULL && (source->key_count > 0 || source->problem[0] != '\0');
    return destination->problem[0] == '\0' &&
           (!has_placed_keys || (p == PARTITIONER_KEEP ? find_fitting(source) != 0 : is_clear));
}

struct partitioner_choice partitioner_choose(const struct partitioner_sample *destination,
                                             const struct partitioner_sample *source)
{
    static const char *const prefixes[] = {
        [PARTITIONER_DECIDED] = "partitioner:",
        [PARTITIONER_GUESSED] =
            "cannot tell where the producers put keys, so the partitioner is a guess:",
        [PARTITIONER_CONTRADICTED] =
            "the producers use several partitioners or a custom one; the closest is"};
    unsigned own = find_fitting(destination);
    unsigned shared = source == NULL ? own : own & find_fitting(source);
    unsigned fitting = shared != 0 ? shared : own;
    enum partitioner hash =
        fitting != 0 ? (enum partitioner)__builtin_ctz(fitting) : find_most_used(destination);
    struct partitioner_choice c = {.partitioner = hash};
    if (destination->key_count == 0 && source != NULL &&
        source->partition_count == destination->partition_count) {
        c.partitioner = PARTITIONER_KEEP;
    }
    bool is_disputed = shared == 0 && destination->key_count < MIN_KEYS && reveals_hash(source);
    c.verdict = own == 0 || is_disputed                                   ? PARTITIONER_CONTRADICTED
                : is_decided(c.partitioner, fitting, destination, source) ? PARTITIONER_DECIDED
                                                                          : PARTITIONER_GUESSED;
    text_add(c.text, "%s %s (%s)", prefixes[c.verdict], names[c.partitioner],
             descriptions[c.partitioner]);
    describe_sample(destination, hash, c.text);
    if (is_disputed) {
        describe_sample(source, find_most_used(source), c.text);
    } else if (source != NULL && source->partition_count != 1 && __builtin_popcount(own) > 1) {
        describe_sample(source, hash, c.text);
    }
    return c;
}
