"""Creates and reads topics with librdkafka, which verifies the checksum of every batch.

SERVER create TOPIC BYTES   creates a topic with two partitions and this max.message.bytes
SERVER read TOPIC           prints every message as a line of JSON, without creating the topic
"""

import json
import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic


def create(server: str, topic: str, bytes_max: str) -> None:
    admin = AdminClient({"bootstrap.servers": server})
    new = NewTopic(topic, 2, 1, config={"max.message.bytes": bytes_max})
    admin.create_topics([new])[topic].result()


def read(server: str, topic: str) -> None:
    consumer = Consumer(
        {
            "bootstrap.servers": server,
            "group.id": "tests",
            "enable.auto.commit": False,
            "enable.partition.eof": True,
            "check.crcs": True,
            "fetch.wait.max.ms": 10,
        }
    )
    found = consumer.list_topics(timeout=30).topics.get(topic)
    unread = set(found.partitions if found else [])
    consumer.assign([TopicPartition(topic, index, OFFSET_BEGINNING) for index in unread])
    while unread:
        message = consumer.poll(30)
        if message is None:
            sys.exit(f"no end of {unread}")
        if error := message.error():
            if error.code() != KafkaError._PARTITION_EOF:
                sys.exit(str(error))
            unread.discard(message.partition())
            continue
        line = {
            "partition": message.partition(),
            "key": message.key().decode(),
            "record": json.loads(message.value()),
        }
        print(json.dumps(line))


if sys.argv[2] == "create":
    create(sys.argv[1], sys.argv[3], sys.argv[4])
else:
    read(sys.argv[1], sys.argv[3])
