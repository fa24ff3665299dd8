"""For each line of input, a new consumer of Django Channels joins a group, gets two messages and leaves."""

import asyncio
import os
import sys

from channels_redis.pubsub import RedisPubSubChannelLayer


async def main():
    layer = RedisPubSubChannelLayer(hosts=[os.environ["REDIS_URL"]])
    while line := await asyncio.to_thread(sys.stdin.readline):
        messages = [{"type": kind, "line": line} for kind in ("to.group", "to.channel")]
        # The layer waits for no confirmation, so these subscriptions queue behind the last consumer's end.
        channel = await layer.new_channel()
        await layer.group_add("room", channel)
        await layer.group_send("room", messages[0])
        await layer.send(channel, messages[1])
        for message in messages:
            assert await asyncio.wait_for(layer.receive(channel), 60) == message
        await layer.group_discard("room", channel)
        # A consumer ends by cancelling its wait, which unsubscribes its channel.
        waiting = asyncio.create_task(layer.receive(channel))
        await asyncio.sleep(0)
        waiting.cancel()
        await asyncio.wait([waiting])
        print(line, end="", flush=True)
    await layer.flush()


asyncio.run(main())
