#include "console/core/term/filter.h"

#include <regex.h>

#include "console/base/clock.h"
#include "console/base/time_format.h"
#include "console/base/units.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_./%"

enum { MAX_TERMS = 16, MAX_SAMPLED_ROWS = 1000 };
/* An operator is the set of the orders that it accepts. A pattern has none. */
enum { LESS = 1, EQUAL = 2, GREATER = 4, DIFFERENT = LESS | GREATER };

struct term {
    bool is_negated;
    bool has_column; /* Otherwise the term is a pattern for the whole row. */
    struct column column;
    unsigned orders;
    char text[TEXT_MAX]; /* The value or the pattern, without quotes. */
    double number;       /* The value in the column's unit. */
    bool has_regex;
    regex_t regex;
    bool lacks_duration;   /* The last row had no duration that could exceed the value. */
    int64_t omitted_count; /* The rows that were rejected for that reason alone. */
    /* Adjacent rows often have the same text, so each column's last mismatch is kept. */
    char mismatches[TABLE_MAX_COLUMNS][TEXT_MAX];
};

struct filter {
    const struct table *table;
    struct term terms[MAX_TERMS];
    int term_count;
};

/* Everything that has a name: the table's columns, then its other fields. */
struct named_columns {
    struct column items[TABLE_MAX_COLUMNS + 2 * FIELD_MAX_ROWS];
    int count;
};

static void list_columns(const struct table *t, struct named_columns *out)
{
    out->count = 0;
    FOR_EACH(c, t->columns, t->column_count) {
        if (c->title[0] != '\0' && !c->is_graph) {
            out->items[out->count++] = *c;
        }
    }
    for (int i = 0; t->fields != NULL && t->fields->rows[i].kind != FIELD_END; i++) {
        const struct field *f = &t->fields->rows[i];
        if (f->key != NULL && f->unit < UNIT_OBJECT && strchr(f->key, '.') == NULL &&
            !ARRAY_ANY(c, t->columns, t->column_count, c->field == f)) {
            ASSERT((size_t)out->count < ARRAY_LENGTH(out->items));
            out->items[out->count++] =
                (struct column){.title = text_or(f->heading, f->key),
                                .align = f->unit <= UNIT_FLAG ? TEXT_LEFT : TEXT_RIGHT,
                                .key = f->key,
                                .field = f};
        }
    }
}

char *filter_name_of(const char *heading, char out[TEXT_MAX])
{
    size_t size = 0;
    for (const char *c = heading; *c != '\0' && size < TEXT_MAX - 1; c++) {
        if (*c == ' ' || *c == '-') {
            out[size++] = '_';
        } else if (strchr(NAME_CHARACTERS, *c) != NULL) {
            out[size++] = (char)tolower(*c);
        }
    }
    out[size] = '\0';
    return out;
}

bool filter_find_column(const struct table *t, const char *name, struct column *out,
                        char why[TEXT_MAX])
{
    struct named_columns all;
    char names[TEXT_MAX] = "";
    char similar[TEXT_MAX] = "";
    list_columns(t, &all);
    FOR_EACH(c, all.items, all.count) {
        const char *own = filter_name_of(c->title, TEXT_BUFFER);
        if (strcasecmp(own, name) == 0 || (c->key != NULL && strcasecmp(c->key, name) == 0)) {
            *out = *c;
            return true;
        }
        text_add(strcasestr(own, name) != NULL ? similar : names, ", %s", own);
    }
    const char *choices = similar[0] != '\0' ? similar : names;
    text_format(why, "no column is named \"%.40s\"; use %s", TEXT_SAFE(name),
                choices[0] != '\0' ? choices + strlen(", ") : "a pattern in quotes");
    return false;
}

static bool is_text(enum field_unit unit)
{
    return unit < UNIT_DECIMAL || unit == UNIT_VALUES || unit == UNIT_MAP;
}

/* Only the cells tell the unit of a column without a field. Returns false if none has a value. */
static bool find_unit(const struct table *t, const struct column *column, enum field_unit *unit)
{
    if (column->field != NULL) {
        *unit = column->field->unit;
        return true;
    }
    bool has_value = false;
    *unit = UNIT_TEXT;
    for (size_t i = 0; i < t->row_count && *unit == UNIT_TEXT; i++) {
        LOCAL_ARENA(arena);
        has_value |= model_known(column_read(column, t->model, &t->rows[i], &arena, unit).number);
    }
    return has_value || *unit != UNIT_TEXT;
}

/* Parses a number such as 12, 0.5, 10k or 2M. */
static bool parse_count(const char *text, double *out)
{
    char *end = NULL;
    *out = strtod(text, &end);
    int factor = *end == 'k' ? 1000 : *end == 'M' ? 1000000 : 1;
    *out *= factor;
    return end != text && end == text + strspn(text, "-0123456789.") && end[factor > 1] == '\0';
}

/* Returns NULL if `text` is a valid quantity, otherwise a description of the expected value. */
static const char *parse_quantity(const char *text, enum field_unit unit, double *out)
{
    int64_t number = 0;
    const char *expected = NULL;
    if (unit == UNIT_FLAG) {
        number = str_equal(text, "yes") || str_equal(text, "true");
        expected = number || str_equal(text, "no") || str_equal(text, "false") ? NULL : "yes or no";
    } else if (unit == UNIT_TIME || unit == UNIT_TIME_OR_0) {
        expected = time_parse(text, clock_ms(), &number) ? NULL : "a time, such as 2026-12-18";
    } else if (unit >= UNIT_MICROSECONDS && unit <= UNIT_ESTIMATE) {
        bool is_valid = str_equal(text, "0") || text_parse_duration(text, &number);
        expected = is_valid ? NULL : "a duration, such as 90s or 30d";
    } else if (unit != UNIT_BYTES && unit != UNIT_BYTE_RATE && unit != UNIT_MILLI_BYTE_RATE) {
        return parse_count(text, out) ? NULL : "a number, such as 3 or 10k";
    } else if (!text_parse_size(text, &number)) {
        return parse_count(text, out) ? NULL : "a size, such as 500 or 1GB";
    }
    *out = (double)number;
    return expected;
}

static bool compile_pattern(struct term *term, char why[TEXT_MAX])
{
    /* strcasestr() is many times faster than regexec(), but knows only the case of ASCII. */
    if (strpbrk(term->text, "\\^$.[|()*+?{") == NULL &&
        ARRAY_ALL(c, term->text, strlen(term->text), (uint8_t)*c <= '~')) {
        return true;
    }
    int status = regcomp(&term->regex, term->text, REG_EXTENDED | REG_ICASE);
    if (status != 0) {
        char cause[100];
        regerror(status, &term->regex, cause, sizeof cause);
        text_format(why, "invalid regular expression: %s", cause);
    }
    return term->has_regex = status == 0;
}

static bool compile_value(const struct table *t, struct term *term, char why[TEXT_MAX])
{
    enum field_unit unit;
    bool tests_equality = term->orders == EQUAL || term->orders == DIFFERENT;
    if ((tests_equality && str_equal(term->text, "none")) || !find_unit(t, &term->column, &unit)) {
        return true;
    }
    const char *expected = !is_text(unit)   ? parse_quantity(term->text, unit, &term->number)
                           : tests_equality ? NULL
                                            : "=, != or ~, because it is text";
    if (expected != NULL) {
        text_format(why, "%s needs %s", filter_name_of(term->column.title, TEXT_BUFFER), expected);
    }
    if (unit >= UNIT_RECORD_RATE && unit <= UNIT_MICROSECONDS) {
        term->number *= 1000; /* These units are thousandths of what was typed. */
    }
    return expected == NULL;
}

/* Reads a name and an operator, if `*at` starts with them. */
static bool parse_comparison(const struct table *t, const char **at, struct term *term,
                             char why[TEXT_MAX])
{
    static const struct {
        const char *text;
        unsigned orders;
    } operators[] = {
        {"!=", DIFFERENT}, {"<=", LESS | EQUAL}, {">=", GREATER | EQUAL}, {"==", EQUAL},
        {"=", EQUAL},      {"<", LESS},          {">", GREATER},          {"~", 0}};
    int size = (int)strspn(*at, NAME_CHARACTERS);
    int i = FIND_INDEX(k, (int)ARRAY_LENGTH(operators), starts_with(*at + size, operators[k].text));
    if (i < 0) {
        return true;
    }
    if (size == 0) {
        text_format(why, "%s needs a name before it, without a space", operators[i].text);
        return false;
    }
    if (!filter_find_column(t, TEXT_FORMAT("%.*s", size, *at), &term->column, why)) {
        return false;
    }
    term->has_column = true;
    term->orders = operators[i].orders;
    *at += (size_t)size + strlen(operators[i].text);
    return true;
}

/* Advances `*at` to the end of the term, or to the mistake. */
static bool parse_term(const struct table *t, const char **at, struct term *term,
                       char why[TEXT_MAX])
{
    term->is_negated = **at == '!' && (*at)[1] != '=';
    *at += term->is_negated;
    if (!parse_comparison(t, at, term, why)) {
        return false;
    }
    bool is_quoted = **at == '"' || **at == '\'';
    const char *start = *at + is_quoted;
    const char *end = is_quoted ? strchr(start, **at) : start + strcspn(start, " ");
    if (end == NULL || end == *at) {
        text_format(why, "%s is missing", end == NULL ? "the closing quote" : "a value");
        return false;
    }
    text_format(term->text, "%.*s", (int)(end - start), start);
    if (!(term->orders == 0 ? compile_pattern(term, why) : compile_value(t, term, why))) {
        return false;
    }
    *at = end + is_quoted;
    return true;
}

struct filter *filter_new(const struct table *t, const char *expression, struct filter_error *error)
{
    struct filter *f = mem_alloc(sizeof *f);
    f->table = t;
    f->term_count = 0;
    *error = (struct filter_error){0};
    for (const char *at = expression; *(at += strspn(at, " ")) != '\0'; f->term_count++) {
        /* An expression that fills the table's buffer may have been truncated. */
        if (f->term_count == MAX_TERMS || strlen(expression) >= TABLE_FILTER_BYTES - 1) {
            text_format(error->text, "a filter has at most %d terms and %d bytes", MAX_TERMS,
                        TABLE_FILTER_BYTES - 2);
        } else if (parse_term(t, &at, memset(&f->terms[f->term_count], 0, sizeof *f->terms),
                              error->text)) {
            continue;
        }
        error->offset = (size_t)(at - expression);
        filter_free(f);
        return NULL;
    }
    return f;
}

void filter_free(struct filter *f)
{
    for (int i = 0; f != NULL && i < f->term_count; i++) {
        if (f->terms[i].has_regex) {
            regfree(&f->terms[i].regex);
        }
    }
    mem_free(f);
}

/* Stores the position of the pattern in `match`, unless that is NULL. */
static bool find_pattern(const struct term *term, const char *text, regmatch_t *match)
{
    if (term->has_regex) {
        return regexec(&term->regex, text, match != NULL, match, 0) == 0;
    }
    const char *found = strcasestr(text, term->text);
    if (found != NULL && match != NULL) {
        match->rm_so = (regoff_t)(found - text);
        match->rm_eo = match->rm_so + (regoff_t)strlen(term->text);
    }
    return found != NULL;
}

static bool matches_text(struct term *term, int column, const char *text)
{
    if (text[0] != '\0' && strcmp(term->mismatches[column], text) == 0) {
        return false;
    }
    if (find_pattern(term, text, NULL)) {
        return true;
    }
    memcpy(term->mismatches[column], text, strlen(text) + 1);
    return false;
}

/* Returns true if the pattern matches the end of a row's "NAME-NUMBER" or "NAME:NUMBER", the forms
 * in which events and commands name a partition. "orders-3" must not match orders-30. */
static bool matches_partition(const struct table *t, const struct term *term, const struct row *row)
{
    const char *separator = strchr(term->text, strchr(term->text, ':') != NULL ? ':' : '-');
    if (separator == NULL || t->column_count < 2 || t->columns[0].align != TEXT_NAME) {
        return false;
    }
    struct cell name = {0};
    struct cell number = {0};
    regmatch_t match;
    column_fill(&t->columns[0], t->model, row, &name);
    column_fill(&t->columns[1], t->model, row, &number);
    size_t name_size = strlen(name.text);
    text_add(name.text, "%c%s", *separator, number.text);
    /* A filter that is still being typed ends at the separator. */
    return number.names && find_pattern(term, name.text, &match) &&
           (size_t)match.rm_so <= name_size &&
           (name.text[match.rm_eo] == '\0' || (size_t)match.rm_eo == name_size + 1);
}

static bool matches_row(const struct table *t, struct term *term, const struct row *row)
{
    /* Formatting the numbers would take most of the time of a search. Sizes, rates and times are
     * rounded in their cells, so comparisons serve them better. */
    bool searches_numbers = isdigit((uint8_t)term->text[strspn(term->text, "^(")]);
    for (int i = 0; i < t->column_count; i++) {
        const struct field *f = t->columns[i].field;
        if (t->columns[i].align == TEXT_RIGHT &&
            !(searches_numbers && (f == NULL || f->unit < UNIT_BYTES))) {
            continue;
        }
        struct cell cell = {0};
        column_fill(&t->columns[i], t->model, row, &cell);
        if (searches_numbers && strchr(term->text, ',') != NULL) {
            cell_group_digits(&cell);
        }
        if (matches_text(term, i, cell.text)) {
            return true;
        }
    }
    return matches_partition(t, term, row);
}

/* A cell may list values, as in "1,+2; eligible 3", or add details, as in "stalled 79s". */
static bool has_item(const char *text, const char *item)
{
    size_t size = strlen(item);
    for (;;) {
        const char *bare = text + (*item != '+' && *item != '-' ? strspn(text, "+-") : 0);
        if (strncasecmp(bare, item, size) == 0 && strchr(",;: ", bare[size]) != NULL) {
            return true;
        }
        text += strcspn(text, ",;");
        if (*text != ',') {
            return false;
        }
        text += strspn(text, ", ");
    }
}

static enum filter_result result_of(bool is_match)
{
    return is_match ? FILTER_MATCHED : FILTER_REJECTED;
}

static enum filter_result compare_text(struct term *term, enum field_unit unit,
                                       struct field_value value)
{
    struct cell cell = {0};
    cell_value(&cell, unit, value);
    if (term->orders == 0) {
        return result_of(matches_text(term, 0, cell.text));
    }
    if (term->orders != EQUAL && term->orders != DIFFERENT) {
        return FILTER_UNDECIDED; /* A column of numbers has a remark in this row. */
    }
    bool is_name = unit < UNIT_FLAG && term->column.align == TEXT_NAME;
    bool is_equal = is_name ? str_equal(cell.text, term->text) : has_item(cell.text, term->text);
    return result_of((is_equal || str_equal(value.text, term->text)) == (term->orders == EQUAL));
}

/* A lower bound such as ">=120" matches only if every larger value would. */
static enum filter_result compare_value(const struct table *t, struct term *term,
                                        const struct row *row)
{
    LOCAL_ARENA(arena);
    enum field_unit unit;
    struct field_value value = column_read(&term->column, t->model, row, &arena, &unit);
    bool wants_none = str_equal(term->text, "none");
    term->lacks_duration = value.number == MODEL_NONE && unit == UNIT_DURATION &&
                           (term->orders & DIFFERENT) == GREATER && !term->is_negated;
    if (value.number == MODEL_NONE) {
        return result_of(term->orders == (wants_none ? EQUAL : DIFFERENT));
    }
    if (!model_known(value.number)) {
        return FILTER_UNDECIDED;
    }
    if (term->orders == 0 || wants_none || is_text(unit)) {
        return compare_text(term, unit, value);
    }
    double number = unit == UNIT_DECIMAL ? strtod(value.text, NULL) : (double)value.number;
    unsigned possible = number < term->number ? LESS : number > term->number ? GREATER : EQUAL;
    if (value.is_lower_bound) {
        possible |= possible == LESS ? EQUAL | GREATER : GREATER;
    }
    unsigned accepted = possible & term->orders;
    return accepted == possible || accepted == 0 ? result_of(accepted != 0) : FILTER_UNDECIDED;
}

enum filter_result filter_test(struct filter *f, const struct row *row)
{
    enum filter_result result = FILTER_MATCHED;
    struct term *lacking = NULL;
    FOR_EACH_MUTABLE(term, f->terms, f->term_count) {
        enum filter_result own = term->has_column ? compare_value(f->table, term, row)
                                                  : result_of(matches_row(f->table, term, row));
        if (own == FILTER_UNDECIDED) {
            result = own;
        } else if (term->lacks_duration && lacking == NULL) {
            lacking = term;
        } else if ((own == FILTER_MATCHED) == term->is_negated) {
            return FILTER_REJECTED;
        }
    }
    if (lacking != NULL) {
        lacking->omitted_count += result == FILTER_MATCHED;
        return FILTER_REJECTED;
    }
    return result;
}

bool filter_names_column(const struct filter *f, const struct column *column)
{
    return ARRAY_ANY(term, f->terms, f->term_count,
                     term->has_column && str_equal(term->column.title, column->title));
}

void filter_describe_omitted(const struct filter *f, char out[TEXT_MAX])
{
    const struct term *term = ARRAY_FIND(t, f->terms, f->term_count, t->omitted_count > 0);
    out[0] = '\0';
    if (term != NULL) {
        const char *name = filter_name_of(term->column.title, TEXT_BUFFER);
        text_add(out, "omits %s row%s with no value for %s; %s=none selects those",
                 TEXT_COUNT(term->omitted_count), text_plural(term->omitted_count), name, name);
    }
}

/* Offers `name` in place of `typed`, which is the end of choices->word. */
static void offer(struct prompt_choices *choices, const char *typed, const char *name,
                  const char *help)
{
    const char *quote = strchr(name, ' ') != NULL ? "\"" : "";
    if (strncasecmp(name, typed, strlen(typed)) == 0 &&
        !ARRAY_ANY(item, choices->items, choices->count, str_equal(item->name, name))) {
        char *text = TEXT_FORMAT("%.*s%s%s%s", (int)(typed - choices->word), choices->word, quote,
                                 name, quote);
        prompt_offer(choices, (struct prompt_choice){text, "", name, help, .is_final = true});
    }
}

static void offer_values(const struct table *t, const struct column *column, const char *typed,
                         struct prompt_choices *choices)
{
    for (size_t i = 0; i < t->row_count; i += t->row_count / MAX_SAMPLED_ROWS + 1) {
        LOCAL_ARENA(arena);
        enum field_unit unit;
        struct cell cell = {0};
        struct field_value value = column_read(column, t->model, &t->rows[i], &arena, &unit);
        cell_value(&cell, unit, value);
        if (model_known(value.number) && (unit <= UNIT_FLAG || cell.names)) {
            offer(choices, typed, cell.text, "");
        }
    }
}

void filter_complete(const struct table *t, struct prompt_choices *choices)
{
    const char *typed = choices->word + (choices->word[0] == '!');
    struct term term = {0};
    struct named_columns all;
    if (parse_comparison(t, &typed, &term, TEXT_BUFFER) && term.has_column) {
        offer_values(t, &term.column, typed, choices);
        return;
    }
    list_columns(t, &all);
    FOR_EACH(c, all.items, all.count) {
        offer(choices, typed, filter_name_of(c->title, TEXT_BUFFER),
              c->field != NULL ? text_or(c->field->description, "") : "");
    }
}
