<?php
// Fills Laravel queues for each line of input, and writes Laravel's counts to COUNTS_FILE.

$queue = require __DIR__ . '/laravel_queue.php';

while (($line = fgets(STDIN)) !== false) {
    $counts = [];
    foreach (['default', 'failed', 'mail:wait', '{tagged}'] as $at => $name) {
        for ($number = 0; $number <= $at; $number++) {
            $queue->push('Work', ['number' => $number], $name);
        }
        $runningCount = (int) ($line === "work\n" && $queue->pop($name) !== null);
        $queue->later(3600, 'Work', [], $name);
        $queue->later(-3600, 'Work', [], $name);
        // This version's only count is the sum of all states.
        $counts[PREFIX . $queue->getQueue($name)] = [
            'waitingCount' => $queue->size($name) - 2 - $runningCount,
            'delayedCount' => 2,
            'overdueCount' => 1,
            'runningCount' => $runningCount,
        ];
    }
    file_put_contents(getenv('COUNTS_FILE'), json_encode($counts));
    echo $line;
}
