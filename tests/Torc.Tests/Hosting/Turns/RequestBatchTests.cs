using Torc.Hosting.Turns;
using Torc.Node.Replication.Contracts;

namespace Torc.Tests.Hosting.Turns;

public sealed class RequestBatchTests
{
    [Fact]
    public void Upcoming_requests_span_batches_and_skip_those_that_will_not_run()
    {
        RequestBatch first = BatchOf(3, isClosed: false), gone = BatchOf(2, isClosed: true), last = BatchOf(4, false);
        first.Next = 1;
        first.Following = gone;
        gone.Following = last;
        var upcoming = new Request[5];

        first.CopyUpcoming(upcoming).ShouldBe(5);

        upcoming.ShouldBe([.. first.Requests[1..], .. last.Requests[..3]]);
        last.CopyUpcoming(upcoming).ShouldBe(4);
    }

    private static RequestBatch BatchOf(int count, bool isClosed)
    {
        RequestBatch batch = RequestBatch.Rent(new Source(isClosed), mustRun: false);
        batch.Requests.AddRange(Enumerable.Range(0, count).Select(static _ => new Request()));
        return batch;
    }

    private sealed record Source(bool IsClosed) : IRequestSource;
}
