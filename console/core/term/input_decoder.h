/* Splits the bytes from a terminal into keys, mouse events and the terminal's reports. This module
 * does no I/O: the caller passes each byte and the time.
 *
 * A control sequence is one event or none, so a key that the console does not know never acts as
 * the characters of its sequence. The sequences of common terminals are known whatever TERM says.
 * An arrow, Home, End or a page key with Shift, Alt or Ctrl acts as the plain key.
 * However, a terminal that sends Alt as an Esc before the key cannot be told from a user who types
 * both over a link that joins them, so these are two keys.
 *
 * Esc is both a key and the start of a sequence. It is a key if the next byte cannot continue a
 * sequence, or if none follows within `escape_delay_ms`. If a slow link delays the rest of the
 * sequence even longer, Esc has acted, but the rest is still read as one key.
 *
 * Source: ECMA-48, sections 5.4 and 5.6; "XTerm Control Sequences"; rxvt(7); console_codes(4). */
#pragma once

#include "common/base/prelude.h"

enum {
    INPUT_ESCAPE_DELAY_MS = 100,
    INPUT_SEQUENCE_DELAY_MS = 400, /* The pause after which Esc and `[` are two keys. */
    INPUT_ABANDON_DELAY_MS = 1500, /* The pause after which an unfinished sequence is dropped. */
    INPUT_MAX_SEQUENCE_BYTES = 64  /* The middle of a longer sequence is not kept. */
};

enum mouse_action { MOUSE_CLICK, MOUSE_WHEEL_UP, MOUSE_WHEEL_DOWN };
struct mouse_event {
    enum mouse_action action;
    int row;
    int column;
};

enum input_event_kind {
    INPUT_EVENT_NONE,
    INPUT_EVENT_KEY,
    INPUT_EVENT_MOUSE,
    INPUT_EVENT_PASTE_BEGINS,
    INPUT_EVENT_PASTE_ENDS,
    INPUT_EVENT_STATUS, /* The reply to a device status request. */
    INPUT_EVENT_OSC     /* The reply to an operating system command. */
};

struct input_event {
    enum input_event_kind kind;
    int key; /* A key code of key_bindings.h. */
    struct mouse_event mouse;
    char text[INPUT_MAX_SEQUENCE_BYTES]; /* Of INPUT_EVENT_OSC, without its delimiters. */
};

/* What terminfo says that a key sends. */
struct terminfo_key {
    const char *sequence;
    int key;
};

/* Set the first three members, and zero the rest. */
struct input_decoder {
    const struct terminfo_key *keys; /* These take precedence. The caller owns them. */
    size_t key_count;
    int escape_delay_ms;

    uint8_t pending[INPUT_MAX_SEQUENCE_BYTES];
    size_t pending_size;
    int64_t pending_ms;      /* When the latest byte arrived, or Esc was reported. */
    bool is_escape_reported; /* `pending` starts with an Esc that has already acted as a key. */
};

/* Adds a byte. input_decoder_next() must have returned INPUT_EVENT_NONE since the previous one. */
void input_decoder_push(struct input_decoder *d, uint8_t byte, int64_t now_ms);
/* Returns the next complete event. Characters are in the encoding of the locale. */
struct input_event input_decoder_next(struct input_decoder *d);
/* Returns when to call input_decoder_expire() unless a byte arrives, or INT64_MAX. */
int64_t input_decoder_deadline_ms(const struct input_decoder *d);
/* Stops waiting for the rest of the pending bytes. Call input_decoder_next() afterwards. */
struct input_event input_decoder_expire(struct input_decoder *d, int64_t now_ms);
