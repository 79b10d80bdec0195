using Torc.Platform.Runtime;

namespace Torc.Tests.Platform.Runtime;

public sealed class PromotionPacerTests
{
    [Fact]
    public void One_garbage_collection_runs_per_StepBytes_of_allocation()
    {
        int collections = 0;
        var pacer = new PromotionPacer(() => collections++);

        for (int quarter = 0; quarter < 11; quarter++)
            pacer.OnAllocated(PromotionPacer.StepBytes / 4);

        collections.ShouldBe(2);
    }
}
