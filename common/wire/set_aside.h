/* The kinds and states of data that a broker has set aside. The numbers are wire values. */
#pragma once

enum set_aside_kind {
    SET_ASIDE_HELD,       /* The replica of a deleted topic. */
    SET_ASIDE_UNASSIGNED, /* A stray that returns if the metadata assigns it again. */
    SET_ASIDE_STRAY,      /* Any other -stray directory, including those of Apache Kafka. */
    SET_ASIDE_DISCARDED,  /* A file of records that a truncation has removed from a log. */
    SET_ASIDE_SKIPPED,    /* A file of damaged bytes that an operator has skipped. */
    SET_ASIDE_JOURNAL,    /* A write-ahead journal that was not replayed completely. */
    SET_ASIDE_KINDS
};

enum set_aside_state {
    SET_ASIDE_UNCHECKED,   /* It has not been compared with the current metadata yet. */
    SET_ASIDE_KEPT,        /* A lack of space does not erase it. */
    SET_ASIDE_RECLAIMABLE, /* It is erased when it expires or its space is needed. */
    SET_ASIDE_UNEXPLAINED, /* It may be the last copy, so only an operator erases it. */
    SET_ASIDE_ERASING,
    SET_ASIDE_STATES
};

/* These return a static, lower-case word, which is "unknown" for a value of a later release. */
const char *set_aside_kind_name(int kind);
const char *set_aside_state_name(int state);
