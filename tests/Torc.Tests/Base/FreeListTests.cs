using System.Runtime.CompilerServices;
using Torc.Base;

namespace Torc.Tests.Base;

public class FreeListTests
{
    private const int Items = 5_000;

    [Fact]
    public void An_item_that_is_never_returned_can_be_garbage_collected()
    {
        WeakReference lost = RentAndLeak();

        GC.Collect();

        lost.IsAlive.ShouldBeFalse();

        [MethodImpl(MethodImplOptions.NoInlining)]
        static WeakReference RentAndLeak()
        {
            FreeList<LeakedItem>.Return(new LeakedItem());
            return new WeakReference(FreeList<LeakedItem>.Rent());
        }
    }

    [Fact]
    public void Items_are_rented_in_LIFO_order_and_never_twice()
    {
        OnThread(() =>
        {
            var first = new ReusedItem();
            var second = new ReusedItem();
            FreeList<ReusedItem>.Return(first);
            FreeList<ReusedItem>.Return(second);
            FreeList<ReusedItem>.Rent().ShouldBeSameAs(second);
            FreeList<ReusedItem>.Rent().ShouldBeSameAs(first);
            var rented = new HashSet<ReusedItem>(ReferenceEqualityComparer.Instance);
            for (int i = 0; i < Items; i++)
                rented.Add(FreeList<ReusedItem>.Rent()).ShouldBeTrue();
            foreach (ReusedItem item in rented)
                FreeList<ReusedItem>.Return(item);
            var again = new HashSet<ReusedItem>(ReferenceEqualityComparer.Instance);
            for (int i = 0; i < Items; i++)
                again.Add(FreeList<ReusedItem>.Rent()).ShouldBeTrue();
            again.Count(rented.Contains).ShouldBe(Items);
        });
    }

    [Fact]
    public void Items_returned_on_one_thread_can_be_rented_on_another()
    {
        var passed = new HashSet<CrossThreadItem>(ReferenceEqualityComparer.Instance);
        OnThread(() =>
        {
            for (int i = 0; i < Items; i++)
            {
                var item = new CrossThreadItem();
                passed.Add(item);
                FreeList<CrossThreadItem>.Return(item);
            }
        });
        int reused = 0;
        OnThread(() =>
        {
            for (int i = 0; i < Items; i++)
                reused += passed.Contains(FreeList<CrossThreadItem>.Rent()) ? 1 : 0;
        });
        reused.ShouldBeGreaterThan(Items / 2);
    }

    private static void OnThread(Action action)
    {
        Exception? error = null;
        var thread = new Thread(() =>
        {
            try
            {
                action();
            }
            catch (Exception thrown)
            {
                error = thrown;
            }
        });
        thread.Start();
        thread.Join();
        if (error is not null)
            throw new InvalidOperationException("The thread failed.", error);
    }

    private sealed class ReusedItem;

    private sealed class LeakedItem;

    private sealed class CrossThreadItem;
}
