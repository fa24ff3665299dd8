<?php
// Runs each line of input: `push NAME`, `later NAME SECONDS`, `reserve`, or `work`, which runs all
// ready jobs and appends their names to RUN_LOG.

$queue = require __DIR__ . '/laravel_queue.php';

while (($line = fgets(STDIN)) !== false) {
    [$verb, $name, $seconds] = array_pad(explode(' ', trim($line)), 3, null);
    if ($verb === 'push') $queue->push($name);
    if ($verb === 'later') $queue->later((int) $seconds, $name);
    if ($verb === 'reserve') $queue->pop();
    while ($verb === 'work' && ($job = $queue->pop()) !== null) {
        file_put_contents(getenv('RUN_LOG'), $job->getName() . "\n", FILE_APPEND);
        $job->delete();
    }
    echo $line;
}
