#include "console/features/records/scan/jq_numbers.h"

#include <float.h>
#include <math.h>

#include "console/features/records/formats/json_members.h"
#include "console/features/records/formats/real_digits.h"
#include "console/base/text_format.h"

/* The significant digits of a number, possibly with a point among them, and the power of ten of the
 * first. Zero has no digits. */
struct decimal {
    const char *at;
    const char *end;
    long long exponent;
};

static struct decimal decimal_of(struct wire_str digits)
{
    enum { MAX_EXPONENT = 1000000000 };
    const char *limit = digits.data + digits.size;
    struct decimal d = {digits.data, digits.data, 0};
    bool is_fraction = false;
    for (; d.end < limit && tolower((unsigned char)*d.end) != 'e'; d.end++) {
        is_fraction = is_fraction || *d.end == '.';
        d.exponent += !is_fraction;
    }
    long long power = 0;
    for (const char *at = d.end; at < limit && power < MAX_EXPONENT; at++) {
        power = isdigit((unsigned char)*at) ? power * 10 + (*at - '0') : power;
    }
    d.exponent += limit - d.end > 1 && d.end[1] == '-' ? -power : power;
    for (; d.at < d.end && (*d.at == '0' || *d.at == '.'); d.at++) {
        d.exponent -= *d.at == '0';
    }
    while (d.end > d.at && (d.end[-1] == '0' || d.end[-1] == '.')) {
        d.end--;
    }
    return d;
}

static int compare_numbers(const void *left, const void *right)
{
    const struct jq_number *x = left;
    const struct jq_number *y = right;
    struct decimal a = decimal_of(x->digits);
    struct decimal b = decimal_of(y->digits);
    int sign = a.at == a.end ? 0 : x->is_negative ? -1 : 1;
    int other_sign = b.at == b.end ? 0 : y->is_negative ? -1 : 1;
    if (sign != other_sign || a.exponent != b.exponent) {
        return sign != other_sign ? sign - other_sign : a.exponent < b.exponent ? -sign : sign;
    }
    for (; a.at < a.end && b.at < b.end; a.at++, b.at++) {
        a.at += *a.at == '.';
        b.at += *b.at == '.';
        if (*a.at != *b.at) {
            return *a.at < *b.at ? -sign : sign;
        }
    }
    return sign * ((a.at < a.end) - (b.at < b.end));
}

static double magnitude_of(struct wire_str digits)
{
    char few[REAL_DIGITS_TEXT_BYTES] = "";
    AUTO_FREE char *many =
        (size_t)digits.size < sizeof few ? NULL : mem_zalloc((size_t)digits.size + 1);
    return fmin(strtod(memcpy(many != NULL ? many : few, digits.data, (size_t)digits.size), NULL),
                DBL_MAX);
}

static bool is_wide(struct wire_str digits)
{
    static const double first_wide_integer = 9007199254740992.0;
    bool has_exponent = ARRAY_ANY(c, digits.data, digits.size, *c == 'e' || *c == 'E');
    if (!has_exponent && digits.size <= DBL_DIG) {
        return false;
    }
    double value = magnitude_of(digits);
    if (!has_exponent && value >= first_wide_integer) {
        return true;
    }
    char text[REAL_DIGITS_TEXT_BYTES];
    struct wire_str printed = {text, (int32_t)real_digits_format(value, false, text)};
    return !wire_str_equal(digits, printed) &&
           compare_numbers(&(struct jq_number){.digits = digits},
                           &(struct jq_number){.digits = printed}) != 0;
}

static struct jq_number number_of(struct wire_str digits, bool is_negative)
{
    return (struct jq_number){digits, is_negative, .is_wide = is_wide(digits)};
}

static void add_number(struct jq_numbers *n, struct jq_number number)
{
    *MEM_PUSH(n->items, n->count, n->capacity) = number;
    n->wide_count += number.is_wide;
}

/* Returns the unsigned number that starts at `at`. */
static struct wire_str digits_at(const char *at, const char *limit)
{
    const char *end = at + 1;
    while (end < limit &&
           (isdigit((unsigned char)*end) || *end == '.' || *end == 'e' || *end == 'E' ||
            ((*end == '+' || *end == '-') && (end[-1] == 'e' || end[-1] == 'E')))) {
        end++;
    }
    return (struct wire_str){at, (int32_t)(end - at)};
}

/* Finds the next number from *position on, and moves *position behind it. */
static bool next_number(struct wire_bytes json, int32_t *position, struct jq_number *out)
{
    const char *text = (const char *)json.data;
    for (int32_t i = *position; i < json.size; i += json_members_step(json, i)) {
        if (isdigit((unsigned char)text[i]) || text[i] == '.') {
            *out = number_of(digits_at(text + i, text + json.size), i > 0 && text[i - 1] == '-');
            *position = i + out->digits.size;
            return true;
        }
    }
    return false;
}

void jq_numbers_add_json(struct jq_numbers *n, struct wire_bytes json)
{
    struct jq_number number;
    for (int32_t position = 0; next_number(json, &position, &number);) {
        add_number(n, number);
    }
}

/* Returns true for a word that can only move or compare a number. */
static bool is_exact_word(const char *word, size_t size)
{
    static const char words[] =
        " and or not if then elif else end as try catch true false null empty select map has in IN "
        "any all del keys type first last limit sort sort_by min min_by max max_by unique contains "
        "test startswith endswith to_entries from_entries with_entries topic partition offset "
        "timestamp transaction key value headers decoded ";
    return strstr(words, TEXT_FORMAT(" %.*s ", (int)size, word)) != NULL;
}

static bool is_word_character(char c)
{
    return isalnum((unsigned char)c) || c == '_';
}

/* After a comment or a string interpolation, the scan takes all text for code. */
bool jq_numbers_add_expression(struct jq_numbers *n, const char *expression)
{
    bool computes = false;
    bool follows_strings = true;
    bool is_quoted = false;
    char previous = '('; /* The last character of the previous token. */
    for (const char *at = expression, *end; *at != '\0'; at = end) {
        end = at + 1;
        if ((*at == '#' && !is_quoted) || (*at == '\\' && *end == '(')) {
            computes = true;
            follows_strings = is_quoted = false;
        } else if (is_quoted || *at == '"') {
            end += *at == '\\' && *end != '\0';
            is_quoted = follows_strings && is_quoted != (*at == '"');
        } else if (isdigit((unsigned char)*at) || (*at == '.' && isdigit((unsigned char)*end))) {
            struct wire_str digits = digits_at(at, at + strlen(at));
            for (int is_negative = 0; is_negative <= 1; is_negative++) {
                add_number(n, number_of(digits, is_negative));
                n->items[n->count - 1].is_literal = true;
            }
            end = at + digits.size;
        } else if (is_word_character(*at)) {
            while (is_word_character(*end)) {
                end++;
            }
            bool is_name = (at > expression && (at[-1] == '.' || at[-1] == '$')) || *end == ':';
            computes = computes || (!is_name && !is_exact_word(at, (size_t)(end - at)));
        } else if (*at == '/' && *end == '/') {
            end++;
        } else {
            bool is_sign = isdigit((unsigned char)*end) && strchr("=<>([,|:;", previous) != NULL;
            computes = computes || strchr("+*/%@", *at) != NULL || (*at == '-' && !is_sign);
        }
        previous = isspace((unsigned char)*at) ? previous : end[-1];
    }
    return computes;
}

/* Leaves one entry for each value. It is a literal only if the record lacks that value. */
static void merge_equal_numbers(struct jq_numbers *n, bool *is_fixed)
{
    size_t kept = 0;
    for (size_t i = 0; i < n->count; i++) {
        struct jq_number number = n->items[i];
        if (kept == 0 || compare_numbers(&n->items[kept - 1], &number) != 0) {
            is_fixed[kept] = false;
            n->items[kept++] = number;
        } else if (!number.is_literal && (number.is_wide || n->items[kept - 1].is_literal)) {
            n->items[kept - 1] = number;
        }
        is_fixed[kept - 1] = is_fixed[kept - 1] || !number.is_wide || number.is_literal;
    }
    n->count = kept;
}

const struct jq_number *jq_numbers_assign(struct jq_numbers *n)
{
    struct jq_number *items = n->items;
    AUTO_FREE bool *is_fixed = mem_alloc(n->count);
    qsort(items, n->count, sizeof *items, compare_numbers);
    merge_equal_numbers(n, is_fixed);
    FOR_EACH_MUTABLE(item, items, n->count) {
        item->substitute = (item->is_negative ? -1 : 1) * magnitude_of(item->digits);
    }
    for (size_t i = 1; i < n->count; i++) {
        if (!is_fixed[i]) {
            items[i].substitute =
                fmax(items[i].substitute, nextafter(items[i - 1].substitute, DBL_MAX));
        }
    }
    const struct jq_number *ambiguous = NULL;
    for (size_t i = n->count - 1; i-- > 0;) {
        if (!is_fixed[i]) {
            items[i].substitute =
                fmin(items[i].substitute, nextafter(items[i + 1].substitute, -DBL_MAX));
        }
        if (items[i].substitute >= items[i + 1].substitute &&
            !(items[i].is_literal && items[i + 1].is_literal)) {
            ambiguous = items[i].is_literal ? &items[i + 1] : &items[i];
        }
    }
    return ambiguous;
}

void jq_numbers_rewrite(const struct jq_numbers *n, struct wire_bytes json, bool as_strings,
                        struct bytes *out)
{
    const char *copied = (const char *)json.data;
    struct jq_number number;
    for (int32_t position = 0; next_number(json, &position, &number);) {
        if (!number.is_wide) {
            continue;
        }
        const char *start = number.digits.data - number.is_negative;
        bytes_append(out, copied, (size_t)(start - copied));
        copied = number.digits.data + number.digits.size;
        if (as_strings) {
            bytes_printf(out, "\"%.*s\"", (int)(copied - start), start);
        } else {
            const struct jq_number *entry =
                bsearch(&number, n->items, n->count, sizeof number, compare_numbers);
            ASSERT(entry != NULL);
            bytes_printf(out, "%.17g", entry->substitute);
        }
    }
    bytes_append(out, copied, (size_t)((const char *)json.data + json.size - copied));
}

static int compare_substitute(const void *value, const void *entry)
{
    return COMPARE(*(const double *)value, ((const struct jq_number *)entry)->substitute);
}

const struct jq_number *jq_numbers_find(const struct jq_numbers *n, double value)
{
    const struct jq_number *entry =
        n->wide_count == 0 || isnan(value)
            ? NULL
            : bsearch(&value, n->items, n->count, sizeof *entry, compare_substitute);
    return entry != NULL && entry->is_wide ? entry : NULL;
}
