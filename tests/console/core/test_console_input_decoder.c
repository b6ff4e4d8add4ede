/* Tests the decoding of a terminal's input. The sequences are those of ncurses 6.4's terminfo
 * entries for xterm, putty, rxvt, linux and vt52, and of "XTerm Control Sequences". */
#include <locale.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "console/core/term/input_decoder.h"
#include "console/core/term/key_bindings.h"
#include "tests/support/test_main.h"

#define E     "\033"
#define PAUSE "\377" /* Stands for the pause that check() is given. */

static void describe(struct input_event event, struct bytes *out)
{
    static const char *const names[] = {"Up",   "Down", "Left", "Right", "PgUp", "PgDn",
                                        "Home", "End",  "Del",  "BTab",  "F1"};
    if (event.kind == INPUT_EVENT_MOUSE) {
        bytes_printf(out, "<%d@%d,%d>", event.mouse.action, event.mouse.row, event.mouse.column);
    } else if (event.kind == INPUT_EVENT_OSC) {
        bytes_printf(out, "<%.12s>", event.text);
    } else if (event.kind > INPUT_EVENT_MOUSE) {
        bytes_printf(out, "<%s>", event.kind == INPUT_EVENT_STATUS ? "status" : "paste");
    } else if (event.key >= KEY_CODE_FIRST_NAMED) {
        bytes_printf(out, "<%s>", names[event.key - KEY_CODE_FIRST_NAMED]);
    } else if (event.kind == INPUT_EVENT_KEY) {
        bytes_printf(out,
                     event.key == KEY_CODE_ESCAPE ? "<Esc>"
                     : event.key < 128            ? "%c"
                                                  : "<%x>",
                     event.key);
    }
}

static void run_until(struct input_decoder *d, int64_t now_ms, struct bytes *out)
{
    for (;;) {
        struct input_event event = input_decoder_next(d);
        if (event.kind == INPUT_EVENT_NONE) {
            int64_t deadline_ms = input_decoder_deadline_ms(d);
            if (deadline_ms > now_ms) {
                return;
            }
            event = input_decoder_expire(d, deadline_ms);
        }
        describe(event, out);
    }
}

/* `gap_ms` passes after every byte. */
static void check(const char *input, int gap_ms, int pause_ms, const char *expected)
{
    static const struct terminfo_key keys[] = {
        {E "A", KEY_CODE_UP}, {E "\t", KEY_CODE_BACKTAB}, {"\1@\r", KEY_CODE_F1}};
    struct input_decoder d = {
        .keys = keys, .key_count = ARRAY_LENGTH(keys), .escape_delay_ms = INPUT_ESCAPE_DELAY_MS};
    LOCAL_BYTES(out);
    int64_t now_ms = 0;
    bytes_printf(&out, "%s", "");
    for (const char *at = input; *at != '\0'; at++) {
        if (*at != PAUSE[0]) {
            input_decoder_push(&d, (uint8_t)*at, now_ms);
        }
        now_ms += *at == PAUSE[0] ? pause_ms : gap_ms;
        run_until(&d, now_ms, &out);
    }
    run_until(&d, now_ms + 2 * INPUT_ABANDON_DELAY_MS, &out);
    assert_int_equal(d.pending_size, 0);
    if (!str_equal((char *)out.data, expected)) {
        fail_msg("%s gave %s instead of %s", input + 1, (char *)out.data, expected);
    }
}

static void test_sequences_at_any_speed(UNUSED void **state)
{
    static const char *const cases[][2] = {
        {E "[H" E "OH" E "[1~" E "[7~" E "[1;5H", "<Home><Home><Home><Home><Home>"},
        {E "[F" E "OF" E "[4~" E "[8~" E "[8$" E "[8^", "<End><End><End><End><End><End>"},
        {E "[1;5B" E "O2A" E "[c" E "Od" E "[5;3~" E "[6~" E "[3~",
         "<Down><Up><Right><Left><PgUp><PgDn><Del>"},
        {E "OP" E "[11~" E "[[A" E "[Z" E "Oq" E "OM\r", "<F1><F1><F1><BTab>1\n\n"},
        {E "A" E "\t\1@\r", "<Up><BTab><F1>"},
        /* Keys and reports without a meaning. */
        {E "[2~" E "[24;2~" E "OQ" E "[[E" E "[23$" E "[97;5u" E "[I" E "[99999999999999~q", "q"},
        {E "[?62;4c" E "[>1;2c" E "[12;40R" E "[?2004;2$y" E "[4;2$yq", "q"},
        {E "P1$r0m" E "\\" E "P>|XTerm(379)" E "\\" E "_Gi=1;OK" E "\\q", "q"},
        {E "]11;rgb:f/f/f" E "\\" E "]10;a\a" E "[0n", "<11;rgb:f/f/f><10;a><status>"},
        {E "]52;c;AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA" E
           "\\q",
         "<52;c;AAAAAAA>q"},
        {E "[200~a" E "[31mb" E "]0;cut" E "[201~", "<paste>ab<paste>"},
        {E "[<0;300;2M" E "[<0;300;2m" E "[<65;1;1M" E "[<2;1;1M" E "[M !\"" E "[M#!\"",
         "<0@1,299><2@0,0><0@1,0>"},
        /* Truncated sequences. */
        {E "[1;" E "[A" E "[1\r" E "[1;5", "<Up>\n"},
        /* Typed keys. */
        {E, "<Esc>"},
        {E "q" E E ":" E E "[A", "<Esc>q<Esc><Esc>:<Esc><Up>"},
        {E "[", "<Esc>["},
        {E "[[[", "<Esc>[[["},
        {E "[\r" E "]3q" E "Pq" E "O\r" E "]", "<Esc>[\n<Esc>]3q<Esc>Pq<Esc>O\n<Esc>]"},
        {"\1a\1", "\1a\1"},
        {"\xc3\xa9\xc3q\x80", "<e9>q"},
    };
    for (size_t i = 0; i < ARRAY_LENGTH(cases); i++) {
        check(cases[i][0], 0, 0, cases[i][1]);
        check(cases[i][0], INPUT_ESCAPE_DELAY_MS - 1, 0, cases[i][1]);
    }
}

/* Whatever sequence a paste ends in, and wherever that is cut, the end of the paste is seen. */
static void test_paste_always_ends(UNUSED void **state)
{
    static const char *const sequences[] = {E "[M !\"",      E "[<0;1;1M",   E "[[A",
                                            E "[1;5H",       E "O2A",        E "]11;a" E "\\",
                                            E "P1$r" E "\\", E "_Gi" E "\\", "\xe6\x97\xa5"};
    FOR_EACH(sequence, sequences, ARRAY_LENGTH(sequences)) {
        for (size_t size = 1; size <= strlen(*sequence); size++) {
            char input[32];
            struct input_decoder d = {.escape_delay_ms = INPUT_ESCAPE_DELAY_MS};
            LOCAL_BYTES(out);
            snprintf(input, sizeof input, "%.*s" E "[201~", (int)size, *sequence);
            bytes_printf(&out, "%s", "");
            for (const char *at = input; *at != '\0'; at++) {
                input_decoder_push(&d, (uint8_t)*at, 0);
                run_until(&d, 0, &out);
            }
            assert_true(ends_with((char *)out.data, "<paste>"));
        }
    }
}

static void test_pauses(UNUSED void **state)
{
    check(E "[" PAUSE "1" PAUSE "~", 0, INPUT_SEQUENCE_DELAY_MS - 1, "<Home>");
    check(E "[1" PAUSE ";5" PAUSE "B", 0, INPUT_ABANDON_DELAY_MS - 1, "<Down>");
    check(E PAUSE "[1~", 0, 300, "<Esc><Home>");
    check(E PAUSE "[15~", 0, 300, "<Esc>");
    check(E PAUSE "A", 0, 300, "<Esc>A");
    check(E PAUSE E PAUSE "[" PAUSE "1", 0, 150, "<Esc><Esc>[1");
    check(E PAUSE "[A", 0, 1000, "<Esc>[A");
    check(E "[" PAUSE "1", 0, INPUT_SEQUENCE_DELAY_MS, "<Esc>[1");
    check(E "]11;rgb" PAUSE "q", 0, INPUT_ABANDON_DELAY_MS, "q");
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_sequences_at_any_speed),
                                       cmocka_unit_test(test_paste_always_ends),
                                       cmocka_unit_test(test_pauses)};
    ASSERT(setlocale(LC_CTYPE, "C.UTF-8") != NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
