<?php
// Returns a Laravel queue on the server at REDIS_SOCKET or REDIS_URL.

require 'Illuminate/Queue/autoload.php';
require 'Illuminate/Redis/autoload.php';

const PREFIX = 'shop_database_';

$container = new Illuminate\Container\Container();
$redis = new Illuminate\Redis\RedisManager($container, 'phpredis', [
    'options' => ['prefix' => PREFIX],
    'default' => getenv('REDIS_SOCKET')
        ? ['host' => getenv('REDIS_SOCKET'), 'port' => 0]
        : ['url' => getenv('REDIS_URL')],
]);
$queue = new Illuminate\Queue\RedisQueue($redis, 'default', null, 3600);
$queue->setContainer($container);

return $queue;
