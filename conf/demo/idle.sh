# The idle topics and groups of conf/demo.sh. A cluster that has run for years has hundreds.

# These are 245 of the demo's 250 topics, and 27 of its 33 groups.
IDLE_TOPICS=({prod.eu,prod.us,prod.apac,staging.eu,test.eu}.{\
checkout.{cart-updated,cart-expired,coupon-used,order-amended,order-cancelled,gift-wrapped,address-checked},\
payments.{card-declined,refund-issued,payout-sent,fraud-scored,dispute-opened,mandate-signed,rate-fixed},\
catalog.{price-changed,product-added,product-retired,image-resized,review-posted,brand-renamed,feed-exported},\
search.{query-received,result-clicked,index-rebuilt,filter-applied,synonym-added,alert-saved,ranking-tested},\
parcels.{label-printed,hub-scanned,van-loaded,door-reached,return-opened,slot-booked,customs-cleared},\
accounts.{user-created,user-deleted,login-failed,email-changed,consent-given,points-earned,tier-upgraded},\
messages.{email-queued,email-opened,email-bounced,push-queued,sms-queued,opt-out-saved,survey-answered}}.v1)
IDLE_GROUPS=({analytics,finance,marketing}.{backfill,daily-export,weekly-report,audit,archiver,migration,replay,dashboard,warehouse-sync})

# A third of the groups once read the orders, so their lag grows for ever.
create_idle_objects() {
    local -x XDG_STATE_HOME=$WORK
    local i topic
    { print_line topics:; printf -- '- {name: %s, partitions: 1}\n' "${IDLE_TOPICS[@]}"; } >"$WORK/idle.yaml"
    quietly console --timeout 120 cluster apply "$WORK/idle.yaml"
    for i in "${!IDLE_GROUPS[@]}"; do
        topic=${IDLE_TOPICS[i * 5]}
        [ $((i % 3)) -ne 0 ] || topic=orders
        print_line "${IDLE_GROUPS[i]},$topic,0,0"
    done >"$WORK/idle.csv"
    quietly console --timeout 120 group reset "@$WORK/idle.csv"
}
