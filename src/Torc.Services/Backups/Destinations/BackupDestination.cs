using System.Runtime.CompilerServices;
using Torc.Platform.Settings;

namespace Torc.Services.Backups.Destinations;

/// <summary>Opens the backup destination that the settings name.</summary>
internal static class BackupDestination
{
    /// <summary>Creates the destination's client without contacting it.</summary>
    /// <param name="address">Overrides <see cref="BackupSettings.Destination"/>.</param>
    /// <exception cref="SettingException">The destination is missing or incompletely configured.</exception>
    internal static IBackupDestination Open(SettingValues settings, RetryPolicy retries, string? address = null)
    {
        address ??= settings.Get(BackupSettings.Destination);
        if (address.Length == 0 || !BackupSettings.IsDestination(address))
            throw new SettingException(
                $"{BackupSettings.Destination.Name}: expected {BackupSettings.Destination.Range}.");
        return address.StartsWith(BackupSettings.S3Scheme, StringComparison.Ordinal)
            ? new RetryingDestination(OpenS3(address, settings), retries)
            : new DirectoryDestination(address);
    }

    /// <summary>Not inlined, so that the S3 library is loaded only when it is used.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static S3Destination OpenS3(string address, SettingValues settings) =>
        new(address, settings, S3Destination.HandlerFor(settings));
}
