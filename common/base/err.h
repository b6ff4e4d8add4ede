/* Internal error codes and error messages.
 *
 * Kafka's protocol error codes are separate (common/wire/kafka_error.h). Request handlers translate
 * between the two.
 *
 * The code that detects an error sets the message, and each caller prepends its context: "open log
 * orders-3: read segment 00000000000000012000.log: Input/output error". */
#pragma once

#define ERR_TABLE(X)                                                                               \
    X(ERR_NONE, "no error")                                                                        \
    X(ERR_INVALID, "invalid input")                                                                \
    X(ERR_CORRUPT, "corrupt data")                                                                 \
    X(ERR_TRUNCATED, "unexpected end of input")                                                    \
    X(ERR_TOO_LARGE, "larger than allowed")                                                        \
    X(ERR_UNSUPPORTED, "not supported")                                                            \
    X(ERR_NOT_FOUND, "not found")                                                                  \
    X(ERR_EXISTS, "already exists")                                                                \
    X(ERR_IN_USE, "in use")                                                                        \
    X(ERR_ACCESS, "permission denied")                                                             \
    X(ERR_NO_SPACE, "no space left")                                                               \
    X(ERR_IO, "input/output error")                                                                \
    X(ERR_CLOSED, "closed")                                                                        \
    X(ERR_REFUSED, "connection refused")                                                           \
    X(ERR_UNREACHABLE, "unreachable")                                                              \
    X(ERR_TIMEOUT, "timed out")                                                                    \
    X(ERR_CANCELLED, "cancelled")                                                                  \
    X(ERR_BUSY, "busy")                                                                            \
    X(ERR_OUT_OF_RANGE, "out of range")                                                            \
    X(ERR_STALE, "superseded by something newer")                                                  \
    X(ERR_DUPLICATE, "duplicate")                                                                  \
    X(ERR_OUT_OF_ORDER, "out of order")                                                            \
    X(ERR_FENCED, "fenced")

enum err {
#define X(name, text) name,
    ERR_TABLE(X)
#undef X
        ERR_COUNT
};

/* Returns a static description of `e`, never NULL. */
const char *err_name(enum err e);

/* Converts a positive errno value. Values without an equivalent become ERR_IO. */
enum err err_from_errno(int errnum);

struct err_text {
    char text[512];
};

/* Sets the message, truncating it if necessary. Does nothing if `t` is NULL. */
void err_set(struct err_text *t, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Prepends the formatted context and ": " to the message. Does nothing if `t` is NULL. */
void err_wrap(struct err_text *t, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/* Sets the message as err_set() does, and evaluates to `code`. */
#define ERR_FAIL(t, code, ...) (err_set(t, __VA_ARGS__), (code))

/* Returns the result of `call` from the enclosing function unless it is ERR_NONE or KAFKA_NONE.
 * The result keeps its type, so the compiler rejects a function that returns the other kind of
 * code. An int is rejected because its kind is unknown; enum kafka_error is compatible with short.
 */
#define RETURN_IF_ERROR(call)                                                                      \
    do {                                                                                           \
        __auto_type error_ = (call);                                                               \
        _Static_assert(_Generic(error_, enum err : 1, short : 1, default : 0),                     \
                       "RETURN_IF_ERROR takes an enum err or an enum kafka_error");                \
        if (error_ != 0) {                                                                         \
            return error_;                                                                         \
        }                                                                                          \
    } while (0)
