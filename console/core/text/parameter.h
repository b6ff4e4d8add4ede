/* Declares the options and the arguments of a command, and where their values are stored.
 *
 * A command has a struct of its own, and a table with one row for each member:
 *
 *     static const struct parameter parameters[] = {
 *         {PARAMETER_ARGUMENT, .value = "NAME...", STORED_IN(struct undelete, names)},
 *         {"replace", 0, nullptr, "delete a topic that has taken the name",
 *          STORED_IN(struct undelete, replaces)},
 *         {.name = nullptr},
 *     };
 *
 * The parsers of the shell and of the prompt, the help, Tab completion and the manual page all read
 * these rows. An option's name has one meaning in all commands; see shared_options.h. */
#pragma once

#include "common/base/prelude.h"

struct options;

struct word_list {
    const char **items;
    int count;
};

/* It follows from the type of the member. */
enum parameter_type {
    PARAMETER_PARSED, /* Any other type; parameter.parse stores the value. */
    PARAMETER_FLAG,   /* A bool. */
    PARAMETER_TEXT,   /* A const char *, which is NULL unless it is given. */
    PARAMETER_LIST    /* A word_list: a repeated option, or all remaining arguments. */
};

struct parameter_member {
    enum parameter_type type;
    size_t offset;
    size_t size;
    size_t struct_size; /* Of the command's own struct; 0 if the member is in struct options. */
};

/* clang-format off */
#define STORED_IN(type, name)                                                                      \
    .member = {_Generic(((type *)nullptr)->name,                                                   \
                   bool: PARAMETER_FLAG, const char *: PARAMETER_TEXT,                             \
                   struct word_list: PARAMETER_LIST, default: PARAMETER_PARSED),                   \
               offsetof(type, name), sizeof(typeof(((type *)nullptr)->name)),                      \
               _Generic((type *)nullptr, struct options *: 0, default: sizeof(type))}
/* clang-format on */
/* For an option whose `parse` sets several members of the command's own struct. */
#define STORED_IN_WHOLE(type) .member = {PARAMETER_PARSED, 0, sizeof(type), sizeof(type)}

/* The name of a row that takes the next argument. Its `value` is its word in the synopsis. */
#define PARAMETER_ARGUMENT ""

struct parameter {
    const char *name;  /* The long option, without its dashes. NULL ends a table. */
    char letter;       /* The short option, or 0. */
    const char *value; /* Placeholder for the value, in brackets if optional. NULL for a flag. */
    const char *help;
    /* If it is omitted, `parse` receives the whole struct options. */
    struct parameter_member member;
    /* Returns NULL if the word is valid, and otherwise what is expected, as in "a broker id". For
     * a text or a list it only validates, and the default refuses an option's empty value. */
    const char *(*parse)(void *member, const char *word);
    int max_count; /* How often the option of a list may be repeated. */
    /* Instead of a member, the client setting (see client_config.h) that this option sets. The
     * setting's documentation is the option's help. */
    const char *setting;
    bool is_general; /* Every command accepts it. */
    bool in_console; /* The interactive console accepts it when it is started. */
    bool at_prompt;  /* It also works at the `:` prompt. */
    int position;    /* Among all options; see console/core/position.h. */
};

/* Loops over a table, which may be NULL. */
#define PARAMETERS_EACH(row, table)                                                                \
    for (const struct parameter *row = (table); row != nullptr && row->name != nullptr; row++)

/* Returns the option of this name, or NULL. */
const struct parameter *parameter_find(const struct parameter *table, const char *name);
/* Returns the size of the struct in which the table stores values, or 0. */
size_t parameter_struct_size(const struct parameter *table);

/* The functions below store values in the struct `to`, and copy strings to `arena`. On failure,
 * they return ERR_INVALID and set `text`. */
/* `word` is "" for a flag. */
enum err parameter_store_option(const struct parameter *row, const char *word, void *to,
                                struct arena *arena, struct err_text *text);
/* Gives each argument row of the table its word, for as long as there are any. Advances *words and
 * lowers *count. */
enum err parameter_store_arguments(const struct parameter *table, const char *const **words,
                                   int *count, void *to, struct arena *arena,
                                   struct err_text *text);
/* Copies the options that are given in `from`, which is a struct of the same type. */
void parameter_copy_options(const struct parameter *table, const void *from, void *to,
                            struct arena *arena);

/* Functions for parameter.parse. */
/* Stores an int32_t. */
const char *parameter_parse_broker(void *member, const char *word);
/* Accepts any text, even an empty one. The last of several options counts. */
const char *parameter_accept_any(void *member, const char *word);
const char *parameter_check_setting(void *member, const char *word);
/* Reads a number of seconds, or a duration such as 5m. Returns false if it is out of range. */
bool parameter_read_seconds(const char *word, double min, double max, int64_t *out_ms);
