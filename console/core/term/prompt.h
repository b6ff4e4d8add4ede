/* The line editor for `:` commands and `/` filters, with readline's keys, prompt history and Tab
 * completion. It does no terminal I/O. */
#pragma once

#include "common/base/prelude.h"

enum { PROMPT_MAX_BYTES = 512, PROMPT_HISTORY_LINES = 50, PROMPT_MAX_CHOICES = 100 };

/* A row of the list above the prompt. The strings need not be printable. */
struct prompt_choice {
    const char *text; /* Replaces the word, or the whole input of a search. */
    const char *kind; /* Static. */
    const char *name;
    const char *help;
    int rank;      /* Lower ranks come first; equal ones stay in the order of their offers. */
    bool is_final; /* Enter accepts the line. Otherwise it inserts the text and a space. */
};

/* The completions of one word, or the results of a search for the whole input. */
struct prompt_choices {
    char line[PROMPT_MAX_BYTES + 1]; /* The input before the word. */
    char word[PROMPT_MAX_BYTES + 1]; /* The part of the word that the user has typed. */
    char input[PROMPT_MAX_BYTES + 1];
    bool is_search;
    bool has_default; /* Enter takes the first item unless another is selected. */
    struct prompt_choice items[PROMPT_MAX_CHOICES];
    int count;
    bool truncated; /* More than PROMPT_MAX_CHOICES candidates matched. */
    struct arena arena;
};

/* Lists the candidates for the word after choices->line by calling prompt_offer(). */
typedef void prompt_completer(const void *ctx, struct prompt_choices *choices);

/* Zero-initialize a prompt before its first use, and release it with prompt_free(). */
struct prompt {
    bool open;
    char lead;                       /* The prompt character: ':' or '/'. */
    char text[PROMPT_MAX_BYTES + 1]; /* The current input, in UTF-8. */
    size_t cursor;                   /* A byte offset into `text`, at a character boundary. */
    size_t kept_bytes; /* The length of the prefix that Ctrl+U erases only if pressed twice. */
    int last_key;
    prompt_completer *completer;
    const void *completer_ctx;
    struct prompt_choices choices; /* The completions of the word before the cursor. */
    int choice;                    /* Index of the completion that Tab or Down inserted, or -1. */
    /* Accepted lines, newest first. Each starts with its prompt character. */
    char *history[PROMPT_HISTORY_LINES];
    int recalled;                     /* Index of the prompt history line shown, or -1. */
    char draft[PROMPT_MAX_BYTES + 1]; /* The input before the user pressed Up. */
};

enum prompt_event { PROMPT_EDITED, PROMPT_IGNORED, PROMPT_ACCEPTED, PROMPT_CANCELLED };

/* Opens the prompt with `text` as its initial input. `completer` may be NULL. */
void prompt_open(struct prompt *p, char lead, const char *text, prompt_completer *completer,
                 const void *ctx);
/* Protects all but the last word of the current input from a single Ctrl+U. */
void prompt_keep_command(struct prompt *p);
/* Frees the prompt history and the completions. The text remains valid. */
void prompt_free(struct prompt *p);
/* Handles a key; the prompt must be open. PROMPT_ACCEPTED and PROMPT_CANCELLED close the prompt but
 * leave its text intact. */
enum prompt_event prompt_key(struct prompt *p, int key);
/* Erases the line that was just accepted, also from the prompt history. */
void prompt_forget(struct prompt *p);
/* Lists the completions again after the completer's data has changed. Does nothing while the user
 * is cycling through them. */
void prompt_refresh_choices(struct prompt *p);
/* Returns false, and notes the truncation, if the list is full of choices that are no worse. */
bool prompt_admit(struct prompt_choices *choices, int rank);
/* Adds a copy of a choice, unless it is not admitted or would not fit in the input. */
void prompt_offer(struct prompt_choices *choices, struct prompt_choice item);
/* Returns the index of the choice that Enter takes, or -1. */
int prompt_selected(const struct prompt *p);
