#include "common/wire/offset_set.h"

void offset_set_init(struct offset_set *set, int64_t start, int64_t end, size_t max_bytes)
{
    ASSERT(start >= 0 && start <= end);
    uint64_t words = ((uint64_t)(end - start) + OFFSET_SET_WORD_BITS - 1) / OFFSET_SET_WORD_BITS;
    if (words > max_bytes / sizeof *set->words) {
        words = max_bytes / sizeof *set->words;
        end = start + (int64_t)words * OFFSET_SET_WORD_BITS;
    }
    *set = (struct offset_set){mem_array(words, sizeof *set->words), start, end};
}

void offset_set_free(struct offset_set *set)
{
    mem_free(set->words);
    *set = (struct offset_set){0};
}

int64_t offset_set_count(const struct offset_set *set, int64_t start, int64_t end)
{
    int64_t bit = start > set->start ? start - set->start : 0;
    int64_t end_bit = (end < set->end ? end : set->end) - set->start;
    int64_t count = 0;
    for (; bit < end_bit; bit += OFFSET_SET_WORD_BITS - bit % OFFSET_SET_WORD_BITS) {
        uint64_t word = set->words[bit / OFFSET_SET_WORD_BITS] >> bit % OFFSET_SET_WORD_BITS;
        if (end_bit - bit < OFFSET_SET_WORD_BITS) {
            word &= (UINT64_C(1) << (end_bit - bit)) - 1;
        }
        count += __builtin_popcountll(word);
    }
    return count;
}
