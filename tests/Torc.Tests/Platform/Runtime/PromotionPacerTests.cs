using Torc.Platform.Runtime;

namespace Torc.Tests.Platform.Runtime;

/// <summary>
/// Tests the pacer that triggers frequent small garbage collections, so that no single pause has to promote many
/// surviving objects to an older generation.
/// </summary>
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
